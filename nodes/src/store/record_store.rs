use std::marker::PhantomData;

use serde::Serialize;
use serde::de::DeserializeOwned;

use crate::encode_into::encode_into;
use crate::{Disk, Recovered, WriteOp};

use super::{Opened, SEGMENT_BYTES, Store, StoreError, Unopened};

/// Version of the record encoding, stored as the first byte of every record.
const RECORD_VERSION: u8 = 1;

/// Store for the records of a protocol. A record is encoded as a version byte followed by postcard.
#[derive(Debug)]
pub struct RecordStore<D: Disk, R> {
    store: Store<D>,
    records: PhantomData<fn(R) -> R>,
}

impl<D: Disk, R: Serialize + DeserializeOwned> RecordStore<D, R> {
    /// Opens the store on `disk`, or creates an empty one, as [`Store::open`].
    ///
    /// # Errors
    /// As [`Store::open`], or if a record cannot be decoded.
    pub fn open(disk: D) -> Result<(Self, Opened<R>), StoreError> {
        Self::open_with(disk, SEGMENT_BYTES)
    }

    /// As [`RecordStore::open`], with another segment size.
    ///
    /// # Errors
    /// As [`RecordStore::open`].
    pub fn open_with(disk: D, segment_bytes: u64) -> Result<(Self, Opened<R>), StoreError> {
        Self::open_or_return(disk, segment_bytes).map_err(|unopened| unopened.1)
    }

    /// As [`RecordStore::open_with`], for a caller that needs the disk after an error.
    ///
    /// # Errors
    /// As [`RecordStore::open`], with the disk.
    pub fn open_or_return(disk: D, segment_bytes: u64) -> Result<(Self, Opened<R>), Unopened<D>> {
        let (store, opened) = Store::open_or_return(disk, segment_bytes)?;
        let records = opened
            .recovered
            .records
            .iter()
            .enumerate()
            .map(|(position, bytes)| decode(bytes, position))
            .collect();
        let records = match records {
            Ok(records) => records,
            Err(error) => return Err(Box::new((store.into_disk(), error))),
        };
        let recovered = Recovered {
            snapshot: opened.recovered.snapshot,
            records,
            repaired: opened.recovered.repaired,
        };
        let opened = Opened { recovered, repair: opened.repair, fresh: opened.fresh };
        Ok((RecordStore { store, records: PhantomData }, opened))
    }

    /// Writes operations in order, as [`Store::write`].
    ///
    /// # Errors
    /// As [`Store::write`].
    pub fn write(&mut self, ops: &[WriteOp<R>]) -> Result<(), StoreError> {
        self.store.write_with(ops, encode)
    }

    /// Makes everything written so far durable, as [`Store::sync`].
    ///
    /// # Errors
    /// As [`Store::sync`].
    pub fn sync(&mut self) -> Result<(), StoreError> {
        self.store.sync()
    }

    /// Underlying store of bytes.
    pub const fn store(&self) -> &Store<D> {
        &self.store
    }

    /// Underlying store of bytes.
    pub const fn store_mut(&mut self) -> &mut Store<D> {
        &mut self.store
    }

    /// Returns the disk in its current state, without a sync.
    pub fn into_disk(self) -> D {
        self.store.into_disk()
    }
}

fn encode<R: Serialize>(record: &R, out: &mut Vec<u8>) {
    out.push(RECORD_VERSION);
    encode_into(record, out);
}

fn decode<R: DeserializeOwned>(bytes: &[u8], position: usize) -> Result<R, StoreError> {
    let failed = |what: String| StoreError::Record { position, what };
    let Some((&RECORD_VERSION, body)) = bytes.split_first() else {
        return Err(failed(format!("encoding version {:?}", bytes.first())));
    };
    match postcard::take_from_bytes(body) {
        Ok((record, [])) => Ok(record),
        Ok((_, rest)) => Err(failed(format!("{} extra bytes", rest.len()))),
        Err(error) => Err(failed(error.to_string())),
    }
}
