//! SPDY/3.1, which Kubernetes clients use to multiplex streams over one connection. Only the framing is implemented,
//! because those clients use neither server push nor flow control.

use std::io;
use std::pin::pin;

use bytes::Bytes;
use futures_util::FutureExt;
use tokio::io::{AsyncRead, AsyncReadExt, AsyncWrite, AsyncWriteExt};
use tokio::sync::mpsc;

use super::frame::{self, FrameHeader};
use super::malformed::Malformed;
use super::{CLOSE_TIMEOUT, InboundEvent, MAX_CHUNK_BYTES, OutboundEvent, PING_INTERVAL, QUEUE_CAPACITY, headers};

/// Maximum length of a control frame.
const MAX_CONTROL_FRAME_BYTES: usize = 32 << 10;
/// The ID of this server's pings. Client pings have odd IDs.
const SERVER_PING_ID: u32 = 2;

/// Relays streams until either side closes the connection.
pub async fn relay<C>(
    connection: C,
    received: mpsc::Sender<InboundEvent>,
    sent: mpsc::Receiver<OutboundEvent>,
) -> io::Result<()>
where
    C: AsyncRead + AsyncWrite,
{
    let (reader, writer) = tokio::io::split(connection);
    let (replying, replies) = mpsc::channel(QUEUE_CAPACITY);
    let mut reading = pin!(read(reader, received, replying));
    tokio::select! {
        result = &mut reading => return result,
        written = write(writer, sent, replies) => written?,
    }
    drop(tokio::time::timeout(CLOSE_TIMEOUT, reading).await);
    Ok(())
}

/// Decodes the bytes of a connection. This is a fuzzing entry point.
pub fn decode(mut bytes: &[u8]) -> io::Result<()> {
    // The receivers are dropped, so sending never blocks.
    let received = mpsc::channel(1).0;
    let replies = mpsc::channel(1).0;
    read(&mut bytes, received, replies).now_or_never().unwrap_or(Ok(()))
}

async fn read(
    mut reader: impl AsyncRead + Unpin,
    received: mpsc::Sender<InboundEvent>,
    replies: mpsc::Sender<Bytes>,
) -> io::Result<()> {
    let mut headers = headers::Reader::new();
    let mut header_writer = headers::Writer::default();
    loop {
        let mut head = [0; frame::HEADER_LEN];
        match reader.read_exact(&mut head).await {
            Err(error) if error.kind() == io::ErrorKind::UnexpectedEof => return Ok(()),
            read => read?,
        };
        // Send errors are ignored. They only occur for events after the session has ended, and for replies after the
        // writer has stopped.
        let emit = async |event| drop(received.send(event).await);
        let (kind, is_last, length) = match FrameHeader::read(head)? {
            FrameHeader::Data { stream, is_last, length } => {
                // Forward a long frame in chunks.
                let mut remaining = length;
                while remaining > 0 {
                    let chunk = read_chunk(&mut reader, remaining.min(MAX_CHUNK_BYTES)).await?;
                    remaining = remaining.saturating_sub(chunk.len());
                    emit(InboundEvent::Data(stream, chunk)).await;
                }
                if is_last {
                    emit(InboundEvent::Ended(stream)).await;
                }
                continue;
            }
            FrameHeader::Control { length, .. } if length > MAX_CONTROL_FRAME_BYTES => {
                return Err(Malformed("length").into());
            }
            FrameHeader::Control { kind, is_last, length } => (kind, is_last, length),
        };
        let body = read_chunk(&mut reader, length).await?;
        match kind {
            frame::SYN_STREAM => {
                let stream = frame::stream_of(&body)?;
                // The stream ID, associated stream ID and priority precede the headers.
                let opened = headers.read(body.get(10..).unwrap_or_default())?;
                let reply = [&stream.to_be_bytes()[..], &header_writer.empty_block()].concat();
                drop(replies.send(frame::control(frame::SYN_REPLY, &reply)).await);
                emit(InboundEvent::Opened(stream, opened)).await;
                if is_last {
                    emit(InboundEvent::Ended(stream)).await;
                }
            }
            // These headers are unused, but must be decompressed because later blocks depend on them.
            frame::HEADERS | frame::SYN_REPLY => drop(headers.read(body.get(4..).unwrap_or_default())?),
            frame::RST_STREAM => emit(InboundEvent::Ended(frame::stream_of(&body)?)).await,
            // Only echo client pings. Even IDs are replies to this server's pings.
            frame::PING if frame::stream_of(&body)? % 2 == 1 => {
                drop(replies.send(frame::control(frame::PING, &body)).await);
            }
            _ => {}
        }
    }
}

async fn read_chunk(reader: &mut (impl AsyncRead + Unpin), length: usize) -> io::Result<Bytes> {
    let mut buffer = vec![0; length];
    reader.read_exact(&mut buffer).await?;
    Ok(buffer.into())
}

async fn write(
    mut writer: impl AsyncWrite + Unpin,
    mut sent: mpsc::Receiver<OutboundEvent>,
    mut replies: mpsc::Receiver<Bytes>,
) -> io::Result<()> {
    loop {
        let frame = tokio::select! {
            // A stream's SYN_REPLY must be sent before any of its data.
            biased;
            Some(reply) = replies.recv() => reply,
            event = sent.recv() => match event {
                Some(OutboundEvent::Data(stream, bytes)) => frame::data(stream, &bytes),
                Some(OutboundEvent::End(stream)) => frame::end(stream),
                None => break,
            },
            () = tokio::time::sleep(PING_INTERVAL) => frame::control(frame::PING, &SERVER_PING_ID.to_be_bytes()),
        };
        writer.write_all(&frame).await?;
        writer.flush().await?;
    }
    writer.shutdown().await
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Sends bytes to a server. Returns what the session receives.
    async fn received(bytes: &[u8]) -> (io::Result<()>, Vec<InboundEvent>) {
        let (mut client, server) = tokio::io::duplex(1 << 20);
        client.write_all(bytes).await.unwrap();
        client.shutdown().await.unwrap();
        let (receiving, mut events) = mpsc::channel(64);
        let (_sending, sent) = mpsc::channel(1);
        let result = relay(server, receiving, sent).await;
        let mut received = Vec::new();
        while let Some(next) = events.recv().await {
            received.push(next);
        }
        (result, received)
    }

    #[tokio::test]
    async fn long_frames_are_chunked_and_streams_close() {
        let bytes = [frame::data(1, &[7; 40_000]), frame::end(1), frame::control(frame::RST_STREAM, &[0, 0, 0, 3])];
        let (result, received) = received(&bytes.concat()).await;
        result.unwrap();
        let length = |event: &InboundEvent| if let InboundEvent::Data(1, bytes) = event { bytes.len() } else { 0 };
        assert_eq!(
            received.iter().map(length).collect::<Vec<_>>(),
            [MAX_CHUNK_BYTES, MAX_CHUNK_BYTES, 40_000 - 2 * MAX_CHUNK_BYTES, 0, 0]
        );
        assert_eq!(received[3..], [InboundEvent::Ended(1), InboundEvent::Ended(3)]);
    }

    #[tokio::test]
    async fn malformed_frames_close_the_connection() {
        for bytes in [
            &b"\xff\xff\xff\xff\xff\xff\xff\xff"[..],
            &frame::control(frame::SYN_STREAM, &[0; 9]),
            &frame::control(frame::SYN_STREAM, &[1; 90]),
            &frame::control(99, &vec![0; MAX_CONTROL_FRAME_BYTES + 1]),
        ] {
            let (result, received) = received(bytes).await;
            assert!(result.is_err() && received.is_empty());
        }
    }

    #[tokio::test(start_paused = true)]
    async fn idle_client_is_pinged_and_pong_is_not_echoed() {
        let (mut client, server) = tokio::io::duplex(1 << 20);
        let (receiving, _events) = mpsc::channel(64);
        let (_sending, sent) = mpsc::channel(4);
        squall_platform::task::spawn(relay(server, receiving, sent));
        let started = tokio::time::Instant::now();
        for rounds in 1..4 {
            let mut ping = [0; frame::HEADER_LEN + 4];
            client.read_exact(&mut ping).await.unwrap();
            assert_eq!(
                (&ping[..], started.elapsed()),
                (&frame::control(frame::PING, &[0, 0, 0, 2])[..], PING_INTERVAL * rounds)
            );
            client.write_all(&ping).await.unwrap();
        }
    }

    #[tokio::test]
    async fn client_pings_are_echoed_and_data_is_sent() {
        let (mut client, server) = tokio::io::duplex(1 << 20);
        let (receiving, _events) = mpsc::channel(64);
        let (sending, sent) = mpsc::channel(4);
        let relay_task = squall_platform::task::spawn(relay(server, receiving, sent));
        let ping = frame::control(frame::PING, &[0, 0, 0, 1]);
        client.write_all(&ping).await.unwrap();
        let mut response = vec![0; ping.len()];
        client.read_exact(&mut response).await.unwrap();
        assert_eq!(response, ping);
        sending.send(OutboundEvent::Data(1, Bytes::from_static(b"hi"))).await.unwrap();
        sending.send(OutboundEvent::End(1)).await.unwrap();
        drop(sending);
        let mut rest = Vec::new();
        client.read_to_end(&mut rest).await.unwrap();
        assert_eq!(rest, [frame::data(1, b"hi"), frame::end(1)].concat());
        drop(client);
        relay_task.await.unwrap().unwrap();
    }
}
