//! Pages, text and files of runs, batches and stores. The first modules are shared by the others.

mod chromium;
mod example_store;
mod examples;
mod markup;
mod synthetic;

mod batch;
mod batch_limits;
mod browser;
mod browser_batches;
mod browser_store;
mod causes;
mod golden;
mod hostile;
mod logs;
mod messages;
mod packets;
mod page;
mod palette;
mod store_pages;
mod stored;
mod stories;
mod timeline;
