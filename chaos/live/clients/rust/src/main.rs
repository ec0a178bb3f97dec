//! Smoke test with the Rust client: sends ten messages, reads them back, and prints `exchanged` or the error.

use futures::TryStreamExt;
use pulsar::consumer::InitialPosition;
use pulsar::{Authentication, Consumer, ConsumerOptions, Pulsar, TokioExecutor};
use std::env::var;
use std::error::Error;
use std::time::Duration;

async fn exchange() -> Result<(), Box<dyn Error>> {
    let mut builder = Pulsar::builder(var("URL")?, TokioExecutor).with_tls_hostname_verification_enabled(true);
    if let Ok(trust) = var("TRUST") {
        builder = builder.with_certificate_chain_file(trust)?;
    }
    if let Ok(token) = var("TOKEN") {
        let data = std::fs::read_to_string(token)?.trim().as_bytes().to_vec();
        builder = builder.with_auth(Authentication { name: "token".to_owned(), data });
    }
    let client: Pulsar<_> = builder.build().await?;
    let topic = var("TOPIC")?;
    let options = ConsumerOptions::default().with_initial_position(InitialPosition::Earliest);
    let mut consumer: Consumer<Vec<u8>, _> =
        client.consumer().with_topic(&topic).with_subscription("rust").with_options(options).build().await?;
    let mut producer = client.producer().with_topic(&topic).build().await?;
    for i in 0..10 {
        producer.send_non_blocking(format!("rust {i}").into_bytes()).await?.await?;
    }
    for i in 0..10 {
        let message = consumer.try_next().await?.ok_or("the consumer ended")?;
        if message.payload.data != format!("rust {i}").into_bytes() {
            return Err(format!("message {i} is {:?}", message.payload.data).into());
        }
        consumer.ack(&message).await?;
    }
    Ok(())
}

#[tokio::main]
async fn main() {
    let outcome = tokio::time::timeout(Duration::from_secs(30), exchange()).await;
    match outcome {
        Ok(Ok(())) => println!("exchanged"),
        Ok(Err(error)) => {
            println!("{error}");
            std::process::exit(1);
        }
        Err(_) => {
            println!("no end within 30 s");
            std::process::exit(1);
        }
    }
}
