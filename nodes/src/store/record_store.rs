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
        let recovered = match decode_records(opened.recovered) {
            Ok(recovered) => recovered,
            Err(error) => return Err(Box::new((store.into_disk(), error))),
        };
        let opened = Opened { recovered, repair: opened.repair, fresh: opened.fresh };
        Ok((RecordStore { store, records: PhantomData }, opened))
    }

    /// Writes operations in order, as [`Store::write`].
    ///
    /// # Errors
    /// As [`Store::write`].
    pub fn write(&mut self, ops: &[WriteOp<R>]) -> Result<(), StoreError> {
        self.store.write_with(ops, encode_record)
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

pub(crate) fn encode_record<R: Serialize>(record: &R, out: &mut Vec<u8>) {
    out.push(RECORD_VERSION);
    encode_into(record, out);
}

pub(crate) fn decode_records<R: DeserializeOwned>(
    Recovered { snapshot, records: stored, repaired }: Recovered<Vec<u8>>,
) -> Result<Recovered<R>, StoreError> {
    let mut records = Vec::with_capacity(stored.len());
    for bytes in &stored {
        records.push(decode(bytes, records.len())?);
    }
    Ok(Recovered { snapshot, records, repaired })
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
