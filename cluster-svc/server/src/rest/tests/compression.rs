//! Long responses are compressed if the client accepts it; streams and short ones are not.

use std::io::Read;

use futures_util::StreamExt as _;

use crate::fake_cluster::{FakeBackend, TestServer, run_async};

#[test]
fn large_responses_are_gzipped_if_accepted() {
    run_async(async {
        let server = TestServer::start(&FakeBackend::new()).await;
        let check = async |path: &str, accepted: &str, encoding: Option<&str>| {
            let plain = server.send("GET", path, None).await.1;
            let request = server
                .client
                .get(format!("{}/api/v1{path}", server.url))
                .header("accept-encoding", accepted);
            let response = request.send().await.expect("an answer");
            let actual = response
                .headers()
                .get("content-encoding")
                .map(|actual| actual.to_str().expect("text").to_owned());
            assert_eq!(actual.as_deref(), encoding, "{path}: {} bytes", plain.len());
            let body = response.bytes().await.expect("a body");
            if encoding.is_none() {
                return assert_eq!(body, plain);
            }
            assert!(body.len() * 3 < plain.len(), "{} of {} bytes", body.len(), plain.len());
            let mut decompressed = String::new();
            flate2::read::GzDecoder::new(body.as_ref())
                .read_to_string(&mut decompressed)
                .expect("gzip");
            assert_eq!(decompressed, plain);
        };
        check("/openapi.json", "gzip, deflate, br", Some("gzip")).await;
        check("/openapi.json", "br", None).await;
        check("/networks", "gzip", None).await;
    });
}

#[test]
fn event_stream_is_not_compressed() {
    run_async(async {
        let server = TestServer::start(&FakeBackend::new()).await;
        let request = server
            .client
            .get(format!("{}/api/v1/stream", server.url))
            .header("accept-encoding", "gzip");
        let response = request.send().await.expect("a stream");
        assert!(!response.headers().contains_key("content-encoding"));
        let first = response.bytes_stream().next().await.expect("a first event").expect("bytes");
        assert!(first.starts_with(b"event: ") || first.starts_with(b"id: "), "{first:?}");
    });
}
