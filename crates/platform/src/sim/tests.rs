//! Tests of the simulation as a component sees it.

use std::io::ErrorKind;
use std::net::SocketAddr;
use std::sync::atomic::{AtomicU8, Ordering};
use std::time::Duration;

use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::time::{sleep, timeout};

use super::{Command, Exit, Main, Process, START, State, current, run};
use crate::net::{TcpListener, TcpSocket, TcpStream};
use crate::process::ProcessLocal;
use crate::{task, time};

const HOUR: Duration = Duration::from_secs(3_600);

fn address() -> SocketAddr {
    "10.0.0.1:80".parse().unwrap()
}

/// Responds to each byte with the number of bytes that this process has received. Exits with 7 when asked to.
async fn counter() -> u8 {
    static COUNT: ProcessLocal<AtomicU8> = ProcessLocal::new(AtomicU8::default);
    let listener = TcpListener::bind(address()).unwrap();
    task::spawn(async move {
        while let Ok((mut stream, _)) = listener.accept().await {
            task::spawn(async move {
                while stream.read_u8().await.is_ok() {
                    stream.write_u8(COUNT.fetch_add(1, Ordering::Relaxed) + 1).await.unwrap();
                }
            });
        }
    });
    current().unwrap().terminated().await;
    7
}

fn programs(name: &str) -> Option<Main> {
    (name == "counter").then_some(|| Box::pin(counter()))
}

fn simulate(test: impl AsyncFn()) {
    for seed in 0..8 {
        run(seed, programs, test()).unwrap();
    }
}

async fn start_counter() -> (Process, TcpStream) {
    let process = Process::spawn(Command::new("counter")).unwrap();
    sleep(Duration::from_millis(1)).await;
    (process, TcpStream::connect(address()).await.unwrap())
}

async fn count(stream: &mut TcpStream) -> std::io::Result<u8> {
    stream.write_u8(0).await?;
    stream.read_u8().await
}

#[test]
fn clock_jumps_to_the_next_timer_and_never_repeats_a_reading() {
    simulate(async || {
        sleep(HOUR * 24).await;
        let first = time::now();
        assert_eq!(first.duration_since(START).as_secs(), 86_400);
        assert!(time::now() > first);
    });
}

#[test]
fn hosted_future_runs_in_its_process_and_ends_with_it() {
    simulate(async || {
        let (process, _stream) = start_counter().await;
        assert_eq!(process.host(Box::pin(async { current().unwrap().id() })).await, Some(process.id()));
        let kill = async {
            sleep(HOUR).await;
            process.kill();
        };
        assert_eq!(tokio::join!(process.host(Box::pin(sleep(HOUR * 2))), kill).0, None);
    });
}

#[test]
fn killed_process_loses_its_connections_its_port_and_its_statics() {
    simulate(async || {
        let (process, mut stream) = start_counter().await;
        assert_eq!([count(&mut stream).await.unwrap(), count(&mut stream).await.unwrap()], [1, 2]);
        process.kill();
        assert_eq!(process.state(), State::Exited(Exit::Killed));
        assert_eq!(stream.read_u8().await.unwrap_err().kind(), ErrorKind::UnexpectedEof);
        assert_eq!(TcpStream::connect(address()).await.unwrap_err().kind(), ErrorKind::ConnectionRefused);
        let (_, mut stream) = start_counter().await;
        assert_eq!(count(&mut stream).await.unwrap(), 1);
    });
}

#[test]
fn successor_can_start_right_after_a_kill() {
    simulate(async || {
        start_counter().await.0.kill();
        assert_eq!(count(&mut start_counter().await.1).await.unwrap(), 1);
    });
}

#[test]
fn paused_process_is_silent_until_it_resumes() {
    simulate(async || {
        let (process, _) = start_counter().await;
        process.pause();
        let mut stream = TcpStream::connect(address()).await.unwrap();
        assert!(timeout(HOUR, count(&mut stream)).await.is_err());
        process.resume();
        assert_eq!(stream.read_u8().await.unwrap(), 1);
    });
}

#[test]
fn closing_with_unread_data_resets_the_connection() {
    simulate(async || {
        let (process, mut stream) = start_counter().await;
        process.pause();
        stream.write_u8(0).await.unwrap();
        process.kill();
        assert_eq!(stream.read_u8().await.unwrap_err().kind(), ErrorKind::ConnectionReset);
    });
}

#[test]
fn terminated_process_exits_with_its_code() {
    simulate(async || {
        let (process, _) = start_counter().await;
        process.terminate();
        process.exited().await;
        assert_eq!(process.state(), State::Exited(Exit::Code(7)));
    });
}

#[test]
fn connection_outlives_its_listener_and_carries_more_than_its_capacity() {
    simulate(async || {
        let listener = TcpListener::bind(address()).unwrap();
        let mut client = TcpStream::connect(address()).await.unwrap();
        let (mut server, peer) = listener.accept().await.unwrap();
        assert_eq!(peer, client.local_addr().unwrap());
        drop(listener);
        let sent: Vec<u8> = (0..=250).cycle().take(3 << 20).collect();
        let mut received = Vec::new();
        let send = async { client.write_all(&sent).await.and(client.shutdown().await) };
        tokio::try_join!(send, server.read_to_end(&mut received)).unwrap();
        assert!(sent == received);
    });
}

#[test]
fn only_shared_sockets_listen_on_one_address() {
    simulate(async || {
        let shared = || TcpSocket::bind_shared(address()).unwrap().listen(64).unwrap();
        let listeners = [shared(), shared()];
        assert_eq!(TcpListener::bind(address()).unwrap_err().kind(), ErrorKind::AddrInUse);
        for _ in 0..32 {
            TcpStream::connect(address()).await.unwrap();
        }
        for listener in listeners {
            timeout(HOUR, listener.accept()).await.unwrap().unwrap();
        }
    });
}
