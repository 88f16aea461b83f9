//! SPDY/3.1, which Kubernetes clients use to multiplex streams over one connection. Only the framing is implemented,
//! because those clients use neither server push nor flow control.

use std::io;
use std::pin::pin;

use bytes::Bytes;
use futures_util::FutureExt;
use tokio::io::{AsyncRead, AsyncReadExt, AsyncWrite, AsyncWriteExt};
use tokio::sync::mpsc;

use super::frame::{self, Head};
use super::{PARTING, PIECE, Received, SILENCE, Sent, WAITING, headers};

/// Maximum length of a control frame.
const MOST_CONTROL: usize = 32 << 10;
/// The ID of this server's pings. Client pings have odd IDs.
const OUR_PING: u32 = 2;

/// A protocol violation. The string names the malformed part.
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
#[error("malformed {0}")]
pub struct Malformed(pub &'static str);

impl From<Malformed> for io::Error {
    fn from(malformed: Malformed) -> Self {
        Self::new(io::ErrorKind::InvalidData, malformed)
    }
}

/// Relays streams until either side closes the connection.
pub async fn carry<C>(connection: C, received: mpsc::Sender<Received>, sent: mpsc::Receiver<Sent>) -> io::Result<()>
where
    C: AsyncRead + AsyncWrite,
{
    let (reader, writer) = tokio::io::split(connection);
    let (replying, replies) = mpsc::channel(WAITING);
    let mut reading = pin!(read(reader, received, replying));
    tokio::select! {
        ended = &mut reading => return ended,
        written = write(writer, sent, replies) => written?,
    }
    drop(tokio::time::timeout(PARTING, reading).await);
    Ok(())
}

/// Decodes the bytes of a connection. This is a fuzzing entry point.
pub fn decode(mut bytes: &[u8]) -> io::Result<()> {
    // The receivers are dropped, so sending never blocks.
    let (received, replies) = (mpsc::channel(1).0, mpsc::channel(1).0);
    read(&mut bytes, received, replies).now_or_never().unwrap_or(Ok(()))
}

async fn read(
    mut reader: impl AsyncRead + Unpin,
    received: mpsc::Sender<Received>,
    replies: mpsc::Sender<Bytes>,
) -> io::Result<()> {
    let (mut headers, mut answers) = (headers::Reader::new(), headers::Writer::default());
    loop {
        let mut head = [0; frame::HEAD];
        match reader.read_exact(&mut head).await {
            Err(error) if error.kind() == io::ErrorKind::UnexpectedEof => return Ok(()),
            read => read?,
        };
        // Events are dropped once the session has ended, and replies once the writer has stopped.
        let told = async |news| drop(received.send(news).await);
        let (kind, is_last, length) = match Head::read(head)? {
            Head::Data { stream, is_last, length } => {
                // Forward a long frame in chunks.
                let mut left = length;
                while left > 0 {
                    let piece = piece(&mut reader, left.min(PIECE)).await?;
                    left = left.saturating_sub(piece.len());
                    told(Received::Data(stream, piece)).await;
                }
                if is_last {
                    told(Received::Ended(stream)).await;
                }
                continue;
            }
            Head::Control { length, .. } if length > MOST_CONTROL => return Err(Malformed("length").into()),
            Head::Control { kind, is_last, length } => (kind, is_last, length),
        };
        let body = piece(&mut reader, length).await?;
        match kind {
            frame::SYN_STREAM => {
                let stream = frame::stream_of(&body)?;
                // The stream ID, associated stream ID and priority precede the headers.
                let opened = headers.read(body.get(10..).unwrap_or_default())?;
                let reply = [&stream.to_be_bytes()[..], &answers.nothing()].concat();
                drop(replies.send(frame::control(frame::SYN_REPLY, &reply)).await);
                told(Received::Opened(stream, opened)).await;
                if is_last {
                    told(Received::Ended(stream)).await;
                }
            }
            // These headers are unused, but must be decompressed because later blocks depend on them.
            frame::HEADERS | frame::SYN_REPLY => drop(headers.read(body.get(4..).unwrap_or_default())?),
            frame::RST_STREAM => told(Received::Ended(frame::stream_of(&body)?)).await,
            // Only echo client pings. Even IDs are replies to this server's pings.
            frame::PING if frame::stream_of(&body)? % 2 == 1 => {
                drop(replies.send(frame::control(frame::PING, &body)).await);
            }
            _ => {}
        }
    }
}

async fn piece(reader: &mut (impl AsyncRead + Unpin), length: usize) -> io::Result<Bytes> {
    let mut buffer = vec![0; length];
    reader.read_exact(&mut buffer).await?;
    Ok(buffer.into())
}

async fn write(
    mut writer: impl AsyncWrite + Unpin,
    mut sent: mpsc::Receiver<Sent>,
    mut replies: mpsc::Receiver<Bytes>,
) -> io::Result<()> {
    loop {
        let frame = tokio::select! {
            // A stream's SYN_REPLY must be sent before any of its data.
            biased;
            Some(reply) = replies.recv() => reply,
            news = sent.recv() => match news {
                Some(Sent::Data(stream, bytes)) => frame::data(stream, &bytes),
                Some(Sent::End(stream)) => frame::end(stream),
                None => break,
            },
            () = tokio::time::sleep(SILENCE) => frame::control(frame::PING, &OUR_PING.to_be_bytes()),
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
    async fn received(bytes: &[u8]) -> (io::Result<()>, Vec<Received>) {
        let (mut client, server) = tokio::io::duplex(1 << 20);
        client.write_all(bytes).await.unwrap();
        client.shutdown().await.unwrap();
        let (receiving, mut news) = mpsc::channel(64);
        let (_sending, sent) = mpsc::channel(1);
        let ended = carry(server, receiving, sent).await;
        let mut received = Vec::new();
        while let Some(next) = news.recv().await {
            received.push(next);
        }
        (ended, received)
    }

    #[tokio::test]
    async fn long_frames_arrive_in_pieces_and_streams_end() {
        let bytes = [frame::data(1, &[7; 40_000]), frame::end(1), frame::control(frame::RST_STREAM, &[0, 0, 0, 3])];
        let (ended, received) = received(&bytes.concat()).await;
        ended.unwrap();
        let length = |news: &Received| if let Received::Data(1, bytes) = news { bytes.len() } else { 0 };
        assert_eq!(received.iter().map(length).collect::<Vec<_>>(), [PIECE, PIECE, 40_000 - 2 * PIECE, 0, 0]);
        assert_eq!(received[3..], [Received::Ended(1), Received::Ended(3)]);
    }

    #[tokio::test]
    async fn what_is_no_spdy_ends_the_connection() {
        for bytes in [
            &b"\xff\xff\xff\xff\xff\xff\xff\xff"[..],
            &frame::control(frame::SYN_STREAM, &[0; 9]),
            &frame::control(frame::SYN_STREAM, &[1; 90]),
            &frame::control(99, &vec![0; MOST_CONTROL + 1]),
        ] {
            let (ended, received) = received(bytes).await;
            assert!(ended.is_err() && received.is_empty());
        }
    }

    #[tokio::test(start_paused = true)]
    async fn a_silent_client_is_tried_and_its_answer_is_not_answered() {
        let (mut client, server) = tokio::io::duplex(1 << 20);
        let (receiving, _news) = mpsc::channel(64);
        let (_sending, sent) = mpsc::channel(4);
        tokio::spawn(carry(server, receiving, sent));
        let began = tokio::time::Instant::now();
        for rounds in 1..4 {
            let mut ping = [0; frame::HEAD + 4];
            client.read_exact(&mut ping).await.unwrap();
            assert_eq!(
                (&ping[..], began.elapsed()),
                (&frame::control(frame::PING, &[0, 0, 0, 2])[..], SILENCE * rounds)
            );
            client.write_all(&ping).await.unwrap();
        }
    }

    #[tokio::test]
    async fn pings_and_streams_are_answered_and_bytes_arrive() {
        let (mut client, server) = tokio::io::duplex(1 << 20);
        let (receiving, _news) = mpsc::channel(64);
        let (sending, sent) = mpsc::channel(4);
        let carrying = tokio::spawn(carry(server, receiving, sent));
        let ping = frame::control(frame::PING, &[0, 0, 0, 1]);
        client.write_all(&ping).await.unwrap();
        let mut answer = vec![0; ping.len()];
        client.read_exact(&mut answer).await.unwrap();
        assert_eq!(answer, ping);
        sending.send(Sent::Data(1, Bytes::from_static(b"hi"))).await.unwrap();
        sending.send(Sent::End(1)).await.unwrap();
        drop(sending);
        let mut rest = Vec::new();
        client.read_to_end(&mut rest).await.unwrap();
        assert_eq!(rest, [frame::data(1, b"hi"), frame::end(1)].concat());
        drop(client);
        carrying.await.unwrap().unwrap();
    }
}
