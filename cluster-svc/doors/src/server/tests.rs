//! Many clients against a small server: real sockets, a low connection limit.

use axum::routing::get;
use tokio::io::{AsyncReadExt, AsyncWriteExt};

use super::*;

async fn start(routes: Router) -> std::net::SocketAddr {
    let listener = TcpListener::bind("127.0.0.1:0").await.expect("a free port");
    let address = listener.local_addr().expect("bound");
    tokio::spawn(serve(listener, routes, watch::channel(false).1));
    address
}

async fn ask(stream: &mut TcpStream) -> String {
    stream.write_all(b"GET / HTTP/1.1\r\nhost: localhost\r\n\r\n").await.expect("sent");
    let mut answer = vec![0; 2048];
    let got = stream.read(&mut answer).await.expect("an answer");
    String::from_utf8_lossy(&answer[..got]).into_owned()
}

#[tokio::test]
async fn idle_connections_make_room_and_those_at_work_do_not() {
    open_files::raise();
    let (arrived, release) = (Arc::new(Semaphore::new(0)), Arc::new(Semaphore::new(0)));
    let (arrive, wait) = (Arc::clone(&arrived), Arc::clone(&release));
    let slow = get(move || async move {
        arrive.add_permits(1);
        drop(wait.acquire().await);
        "done"
    });
    let address = start(Router::new().route("/", get(|| async { "hello" })).route("/slow", slow)).await;
    let mut idle = Vec::new();
    for _ in 0..MAX_CONNECTIONS + 20 {
        idle.push(TcpStream::connect(address).await.expect("somebody idle makes room"));
    }
    let mut one = TcpStream::connect(address).await.expect("room");
    assert!(ask(&mut one).await.contains("hello"));
    let mut first = idle.swap_remove(0);
    assert_eq!(first.read(&mut [0; 1]).await.ok(), Some(0), "the one that was idle for longest was hung up on");
    drop((idle, one));

    let mut working = Vec::new();
    for _ in 0..MAX_CONNECTIONS {
        let mut stream = TcpStream::connect(address).await.expect("room");
        stream.write_all(b"GET /slow HTTP/1.1\r\nhost: localhost\r\n\r\n").await.expect("sent");
        working.push(stream);
    }
    let all = u32::try_from(MAX_CONNECTIONS).expect("not that many");
    arrived.acquire_many(all).await.expect("open").forget();
    let mut next = TcpStream::connect(address).await.expect("accepted");
    let refused = ask(&mut next).await;
    assert!(refused.starts_with("HTTP/1.1 503"), "{refused}");
    assert!(refused.contains("connections are in use"), "{refused}");
    release.add_permits(MAX_CONNECTIONS);
    let mut answer = [0; 256];
    let got = working[0].read(&mut answer).await.expect("an answer");
    assert!(String::from_utf8_lossy(&answer[..got]).contains("done"));
}
