//! A source for webhooks, and a sink that sends HTTP requests.
