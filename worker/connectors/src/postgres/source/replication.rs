//! A replication connection, which `tokio-postgres` does not offer.

use super::pgoutput::Fields;
use super::session::SOURCE_SESSION;
use crate::framework::{Context, Error};
use crate::postgres::server::{Reader, SESSION, Server, Writer, disconnected, malformed, refused, with_login_timeout};
use bytes::{Buf, BufMut, BytesMut};
use postgres_protocol::authentication::md5_hash;
use postgres_protocol::authentication::sasl::{ChannelBinding, SCRAM_SHA_256, ScramSha256};
use postgres_protocol::message::backend::Header;
use postgres_protocol::message::frontend;
use std::io;
use tokio::io::{AsyncReadExt, AsyncWriteExt};

pub(super) struct Replication {
    pub(super) receiver: Receiver,
    pub(super) sender: Sender,
}

pub(super) struct Receiver {
    reader: Reader,
    buffer: BytesMut,
}

pub(super) struct Sender(Writer);

impl Replication {
    pub(super) async fn connect(server: &Server, context: &dyn Context) -> Result<Self, Error> {
        with_login_timeout(Box::pin(async {
            let (reader, writer) = server.connect(context).await?;
            let mut connection =
                Self { receiver: Receiver { reader, buffer: BytesMut::new() }, sender: Sender(writer) };
            let application = format!("meridian {}", context.name());
            let parameters = [
                ("user", server.user_name.as_str()),
                ("database", &server.database),
                ("replication", "database"),
                ("client_encoding", "UTF8"),
                ("application_name", &application),
            ];
            connection.sender.send(|out| frontend::startup_message(parameters, out)).await?;
            connection.authenticate(server).await?;
            connection.response().await.map_err(explain_permission)?;
            connection.command(SESSION).await?;
            connection.command(SOURCE_SESSION).await?;
            Ok(connection)
        }))
        .await
    }

    async fn authenticate(&mut self, server: &Server) -> Result<(), Error> {
        let Self { receiver, sender } = self;
        let password = server.password.as_bytes();
        match receiver.challenge().await? {
            (0, _) => Ok(()),
            (3, _) => sender.send(|out| frontend::password_message(password, out)).await,
            (5, salt) => {
                let hash = md5_hash(server.user_name.as_bytes(), password, Fields(&salt).array()?);
                sender.send(|out| frontend::password_message(hash.as_bytes(), out)).await
            }
            (10, _) => {
                let mut scram = ScramSha256::new(password, ChannelBinding::unsupported());
                sender.send(|out| frontend::sasl_initial_response(SCRAM_SHA_256, scram.message(), out)).await?;
                scram.update(&receiver.challenge().await?.1).map_err(disconnected)?;
                sender.send(|out| frontend::sasl_response(scram.message(), out)).await?;
                scram.finish(&receiver.challenge().await?.1).map_err(disconnected)
            }
            _ => Err(Error::new("the server's authentication method is not supported; use scram-sha-256 or cert")),
        }
    }

    /// Returns the last row, once the command is complete or has started to stream.
    pub(super) async fn command(&mut self, command: &str) -> Result<Vec<String>, Error> {
        self.sender.send(|out| frontend::query(command, out)).await?;
        self.response().await
    }

    async fn response(&mut self) -> Result<Vec<String>, Error> {
        let mut row = Vec::new();
        loop {
            match self.receiver.next().await? {
                (b'Z' | b'W', _) => return Ok(row),
                (b'D', body) => {
                    let mut fields = Fields(&body);
                    row = (0..fields.column_count()?)
                        .map(|_| fields.text().map(str::to_owned))
                        .collect::<Result<_, _>>()?;
                }
                _ => {}
            }
        }
    }
}

fn explain_permission(error: Error) -> Error {
    if !error.has_sql_state("42501") {
        return error;
    }
    Error::new(format!("{error}: ALTER ROLE ... REPLICATION, or on Amazon RDS and Aurora, GRANT rds_replication"))
}

impl Receiver {
    /// The tag and body of a message that has arrived.
    pub(super) fn buffered(&mut self) -> Result<Option<(u8, BytesMut)>, Error> {
        let header = Header::parse(&self.buffer).map_err(disconnected)?;
        let Some(header) = header.filter(|header| self.buffer.len() > header.len() as usize) else { return Ok(None) };
        let mut body = self.buffer.split_to(header.len() as usize + 1);
        body.advance(5);
        if header.tag() == b'E' {
            let text = String::from_utf8_lossy(&body);
            let field = |tag: char| text.split('\0').find_map(|field| field.strip_prefix(tag));
            return Err(refused(
                field('C').unwrap_or_default(),
                field('M').unwrap_or_default(),
                field('D'),
                field('H'),
            ));
        }
        Ok(Some((header.tag(), body)))
    }

    /// Returns the number of new bytes. It is safe to cancel.
    pub(super) async fn fill(&mut self) -> Result<usize, Error> {
        self.buffer.reserve(256 << 10);
        match self.reader.read_buf(&mut self.buffer).await.map_err(disconnected)? {
            0 => Err(disconnected("the server closed it")),
            bytes => Ok(bytes),
        }
    }

    async fn next(&mut self) -> Result<(u8, BytesMut), Error> {
        loop {
            if let Some(message) = self.buffered()? {
                return Ok(message);
            }
            self.fill().await?;
        }
    }

    async fn challenge(&mut self) -> Result<(u32, BytesMut), Error> {
        match self.next().await? {
            (b'R', mut body) if body.len() >= 4 => Ok((body.get_u32(), body)),
            _ => Err(malformed()),
        }
    }
}

impl Sender {
    async fn send(&mut self, encode: impl FnOnce(&mut BytesMut) -> io::Result<()>) -> Result<(), Error> {
        let mut message = BytesMut::new();
        encode(&mut message).map_err(disconnected)?;
        self.0.write_all(&message).await.map_err(disconnected)?;
        self.0.flush().await.map_err(disconnected)
    }

    /// A standby status update. The server ignores an LSN of 0, and responds with a keep-alive.
    pub(super) async fn confirm(&mut self, lsn: u64) -> Result<(), Error> {
        let mut status = vec![b'r'];
        // Written, flushed, applied, and the client's clock, which is optional.
        [lsn, lsn, lsn, 0].into_iter().for_each(|field| status.put_u64(field));
        status.push(1);
        self.send(|out| frontend::CopyData::new(&status[..]).map(|message| message.write(out))).await
    }
}
