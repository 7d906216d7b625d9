//! Long responses are compressed if the client accepts it; streams and short ones are not.

use std::io::Read;

use futures_util::StreamExt as _;

use crate::fake::{Fake, Server, run};

#[test]
fn long_answers_are_compressed_for_who_takes_it() {
    run(async {
        let server = Server::start(&Fake::new()).await;
        let check = async |path: &str, accepted: &str, encoding: Option<&str>| {
            let plain = server.send("GET", path, None).await.1;
            let request = server.client.get(format!("{}/api/v1{path}", server.url)).header("accept-encoding", accepted);
            let answer = request.send().await.expect("an answer");
            let found = answer.headers().get("content-encoding").map(|found| found.to_str().expect("text").to_owned());
            assert_eq!(found.as_deref(), encoding, "{path}: {} bytes", plain.len());
            let body = answer.bytes().await.expect("a body");
            if encoding.is_none() {
                return assert_eq!(body, plain);
            }
            assert!(body.len() * 3 < plain.len(), "{} of {} bytes", body.len(), plain.len());
            let mut unpacked = String::new();
            flate2::read::GzDecoder::new(body.as_ref()).read_to_string(&mut unpacked).expect("gzip");
            assert_eq!(unpacked, plain);
        };
        check("/openapi.json", "gzip, deflate, br", Some("gzip")).await;
        check("/openapi.json", "br", None).await;
        check("/networks", "gzip", None).await;
    });
}

#[test]
fn events_do_not_wait_for_those_after_them() {
    run(async {
        let server = Server::start(&Fake::new()).await;
        let request = server.client.get(format!("{}/api/v1/stream", server.url)).header("accept-encoding", "gzip");
        let answer = request.send().await.expect("a stream");
        assert!(!answer.headers().contains_key("content-encoding"));
        let first = answer.bytes_stream().next().await.expect("at once").expect("bytes");
        assert!(first.starts_with(b"event: ") || first.starts_with(b"id: "), "{first:?}");
    });
}
