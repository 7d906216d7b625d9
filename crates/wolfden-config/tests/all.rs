//! The integration tests, in one binary so that they link only once.

mod apply;
mod common;
mod edited_files;
mod new_cluster;
mod random_documents;
mod role_drafts;
mod round_trips;
mod windows_versions;
