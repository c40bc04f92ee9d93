//! Functions from a table of symbols, which C, C++ and Rust have.

use elf::abi::STT_FUNC;
use elf::endian::LittleEndian;
use elf::file::Class;
use elf::symbol::SymbolTable;

use super::binary::text_at;
use super::{Binary, FUNCTIONS_MAX, Function, names};

/// A stripped program keeps only the second table, with the functions that it exports.
const TABLES: [[&str; 2]; 2] = [[".symtab", ".strtab"], [".dynsym", ".dynstr"]];

pub(super) fn functions(binary: &mut Binary) -> Option<Vec<Function>> {
    let (table, texts) = TABLES
        .iter()
        .find_map(|[table, texts]| binary.section(table).zip(binary.section(texts)))?;
    let symbols = SymbolTable::new(LittleEndian, Class::ELF64, &table.bytes).into_iter();
    let defined = symbols.filter(|it| it.st_symtype() == STT_FUNC && !it.is_undefined());
    let functions = defined.filter_map(|it| {
        let symbol = text_at(&texts.bytes, it.st_name as usize).filter(|it| !it.is_empty())?;
        Some(Function {
            address: it.st_value,
            size: it.st_size,
            is_own: names::may_be_own(symbol),
            symbol: symbol.to_owned(),
            source: None,
        })
    });
    Some(Vec::from_iter(functions.take(FUNCTIONS_MAX + 1))).filter(|it| it.len() <= FUNCTIONS_MAX)
}
