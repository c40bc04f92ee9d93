//! Arguments and answers, before a [`Spelling`](super::spelling::Spelling) writes them.

/// Value in a history. Most variants have several spellings.
#[derive(Clone, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Datum {
    #[default]
    Nil,
    Int(i64),
    Bool(bool),
    Text(String),
    /// Keyword in EDN, text in JSON.
    Word(String),
    /// Value of which only the identity matters, such as an element.
    Name(i64),
    /// Key, account or partition inside a value.
    Key(i64),
    List(Vec<Datum>),
    /// List that may be written as nil if it is empty.
    Items(Vec<Datum>),
    /// [`Datum::Items`] in any order.
    Members(Vec<Datum>),
    /// Map, or list of pairs.
    Map(Vec<(Datum, Datum)>),
    /// Answer that only acknowledges: the argument, nil, `"OK"` and the like.
    Done,
    /// Answer that is the argument or nil.
    Echo,
}

impl Datum {
    /// Reads a template such as `[[w x a] [r y nil]]`. `variable` gives the value of each single
    /// letter that has one; `'p` is a text.
    pub(crate) fn parse(text: &str, variable: &mut dyn FnMut(&str) -> Option<Datum>) -> Datum {
        let spaced = ["[", "]", "{", "}"]
            .iter()
            .fold(text.to_owned(), |text, mark| text.replace(mark, &format!(" {mark} ")));
        let mut open = vec![Vec::new()];
        for token in spaced.split_whitespace() {
            let datum = match token {
                "[" | "{" => {
                    open.push(Vec::new());
                    continue;
                }
                "]" => Datum::List(open.pop().unwrap()),
                "}" => {
                    let entry = |pair: &[Datum]| (pair[0].clone(), pair[1].clone());
                    Datum::Map(open.pop().unwrap().chunks(2).map(entry).collect())
                }
                "nil" => Datum::Nil,
                _ => (token.parse().ok().map(Datum::Int))
                    .or_else(|| token.strip_prefix('\'').map(|text| Datum::Text(text.to_owned())))
                    .or_else(|| variable(token))
                    .unwrap_or_else(|| Datum::Word(token.to_owned())),
            };
            open.last_mut().unwrap().push(datum);
        }
        open.pop().unwrap().pop().unwrap_or_default()
    }

    pub(crate) fn pair(first: Datum, second: Datum) -> Datum {
        Datum::List(vec![first, second])
    }

    /// Elements of a list; none of any other value.
    pub(crate) fn list(&self) -> &[Datum] {
        match self {
            Datum::List(items) => items,
            _ => &[],
        }
    }

    pub(crate) fn number(&self) -> Option<i64> {
        match self {
            Datum::Int(number) | Datum::Key(number) => Some(*number),
            _ => None,
        }
    }

    pub(crate) fn word(&self) -> &str {
        match self {
            Datum::Word(word) => word,
            _ => "",
        }
    }
}
