//! Many clients against a small server: real sockets, a low connection limit.

use axum::routing::get;
use tokio::io::{AsyncReadExt, AsyncWriteExt};

use super::*;

async fn start_server(routes: Router) -> std::net::SocketAddr {
    let listener = TcpListener::bind("127.0.0.1:0").await.expect("a free port");
    let address = listener.local_addr().expect("bound");
    tokio::spawn(serve(listener, routes, watch::channel(false).1));
    address
}

async fn accept_as_owner(
    request: axum::extract::Request,
    next: axum::middleware::Next,
) -> axum::response::Response {
    match assign_pool(request.headers(), OWNER) {
        Ok(()) => next.run(request).await,
        Err(response) => *response,
    }
}

async fn get_root(stream: &mut TcpStream) -> String {
    stream.write_all(b"GET / HTTP/1.1\r\nhost: localhost\r\n\r\n").await.expect("sent");
    let mut response = vec![0; 2048];
    let length = stream.read(&mut response).await.expect("an answer");
    String::from_utf8_lossy(&response[..length]).into_owned()
}

#[tokio::test]
async fn idle_connections_are_evicted_and_busy_ones_cause_503() {
    open_file_limit::raise_limit();
    let (arrived, release) = (Arc::new(Semaphore::new(0)), Arc::new(Semaphore::new(0)));
    let (arrive, wait) = (Arc::clone(&arrived), Arc::clone(&release));
    let slow = get(move || async move {
        arrive.add_permits(1);
        drop(wait.acquire().await);
        "done"
    });
    let routes = Router::new().route("/", get(|| async { "hello" })).route("/slow", slow);
    let address = start_server(routes.layer(axum::middleware::from_fn(accept_as_owner))).await;
    let mut idle = Vec::new();
    for _ in 0..MAX_UNAUTHENTICATED + 20 {
        idle.push(TcpStream::connect(address).await.expect("an idle connection is evicted"));
    }
    let mut newcomer = TcpStream::connect(address).await.expect("connects");
    assert!(get_root(&mut newcomer).await.contains("hello"));
    let mut first = idle.swap_remove(0);
    assert_eq!(
        first.read(&mut [0; 1]).await.ok(),
        Some(0),
        "the longest idle connection was closed"
    );
    drop((idle, newcomer));

    let mut busy = Vec::new();
    for _ in 0..OWNER.connections {
        let mut stream = TcpStream::connect(address).await.expect("connects");
        stream.write_all(b"GET /slow HTTP/1.1\r\nhost: localhost\r\n\r\n").await.expect("sent");
        arrived.acquire().await.expect("the semaphore is open").forget();
        busy.push(stream);
    }
    let mut next = TcpStream::connect(address).await.expect("accepted");
    let rejection = get_root(&mut next).await;
    assert!(rejection.starts_with("HTTP/1.1 503"), "{rejection}");
    assert!(rejection.contains("connections are in use"), "{rejection}");
    release.add_permits(OWNER.connections);
    let mut response = [0; 256];
    let length = busy[0].read(&mut response).await.expect("an answer");
    assert!(String::from_utf8_lossy(&response[..length]).contains("done"));
}
