//! A client that lives for the whole run. It publishes, changes its subscriptions, goes offline and reconnects.

use super::client::Client;
use super::codec::DISCONNECT;
use super::link::{Link, Settings};
use super::routes;
use super::site::{FILTERS, Site, pick};
use crate::apps::connection::{Failure, retry};
use crate::history::apps::mqtt::Subscription;
use crate::history::scale::Path;
use crate::queue::{MS, SECOND, Time};

const PENDING_REQUESTS_MAX: usize = 6;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Role {
    /// Has a persistent session with one subscription to `#`.
    Monitor,
    /// Has a persistent session in a shared group.
    Worker,
    /// Publishes and subscribes with a persistent session.
    Persistent,
    /// The same, with a new session for each connection.
    Clean,
}

pub(super) struct Device {
    site: Site,
    role: Role,
    client: Client,
    link: Option<Link>,
    /// A connection that the device has given up without closing it.
    abandoned: Option<Link>,
    pause_max: Time,
}

impl Device {
    /// Connects and subscribes.
    pub(super) async fn start(site: &Site, role: Role, client_id: String) -> Self {
        let app = &site.app;
        let mut client = Client::new(site, Settings::random(app, client_id, role != Role::Clean));
        client.ack_delay = pick(app, &[0, 0, 20 * MS, 300 * MS]);
        let pause_max = app.range(400 * MS, 1500 * MS);
        let mut device = Self { site: site.clone(), role, client, link: None, abandoned: None, pause_max };
        device.flush().await;
        device
    }

    /// Works until the faults end and all its requests are confirmed.
    pub(super) async fn work(&mut self) {
        let app = self.site.app.clone();
        let options = &self.site.layout.options;
        let pages_out = options.mqtt_offline_memory_bytes().is_some();
        let starts_offline = match self.role {
            Role::Monitor => options.limits_memory() || (pages_out && app.percent(70)),
            Role::Worker | Role::Persistent => pages_out && app.percent(30),
            Role::Clean => false,
        };
        if starts_offline {
            // Its queue grows meanwhile.
            self.link = None;
            app.sleep(app.range(3 * SECOND, self.site.layout.options.faults_for)).await;
            if pages_out && routes::has_pages(&self.site).await {
                app.shared().reached.insert(Path::MqttPaged);
            }
        }
        while !app.is_healed() {
            retry(&app, async || self.act().await).await;
        }
        self.client.ack_delay = 0;
        self.flush().await;
    }

    /// Receives messages until the run ends.
    pub(super) async fn listen(mut self) {
        let app = self.site.app.clone();
        let attempt = async || {
            let mut link = self.take_link().await?;
            loop {
                self.client.serve_once(&mut link, Time::MAX).await?;
            }
        };
        retry(&app, attempt).await
    }

    async fn flush(&mut self) {
        let app = self.site.app.clone();
        let attempt = async || {
            let mut link = self.take_link().await?;
            self.client.flush(&mut link).await.map(|()| link)
        };
        self.link = Some(retry(&app, attempt).await);
    }

    async fn take_link(&mut self) -> Result<Link, Failure> {
        if let Some(link) = self.link.take() {
            return Ok(link);
        }
        let mut link = self.client.connect().await?;
        if let Some(mut old) = self.abandoned.take() {
            // It has been taken over, so a response would come from a service that has been replaced.
            let app = self.site.app.clone();
            self.site.app.spawn("abandoned MQTT connection", async move {
                if !old.wait_for_close(app.now() + SECOND).await {
                    old.ping();
                    old.wait_for_close(Time::MAX).await;
                }
            });
        }
        let session = self.client.session();
        if !self.site.history().subscriptions.iter().any(|subscription| subscription.session == session) {
            let subscription = self.random_subscription();
            self.client.subscribe(&mut link, subscription);
        }
        Ok(link)
    }

    async fn act(&mut self) -> Result<(), Failure> {
        let app = self.site.app.clone();
        let mut link = self.take_link().await?;
        if let Err(failure) = self.client.serve_for(&mut link, app.range(1, self.pause_max)).await {
            self.abandoned = Some(link);
            return Err(failure);
        }
        let is_active = matches!(self.role, Role::Persistent | Role::Clean);
        if is_active && self.client.pending_requests() < PENDING_REQUESTS_MAX {
            if app.percent(25) {
                self.change_subscription(&mut link);
            }
            for _ in 0..app.range(1, 3) {
                self.publish(&mut link);
            }
        }
        if app.percent(85) {
            self.link = Some(link);
            return Ok(());
        }
        self.client.serve_for(&mut link, app.range(0, 20 * MS)).await?;
        match app.index(3) {
            0 => link.abort(),
            1 => self.abandoned = Some(link),
            _ => {
                link.send(DISCONNECT);
                drop(link);
            }
        }
        app.pause(pick(&app, &[MS, 4 * SECOND])).await;
        Ok(())
    }

    fn publish(&mut self, link: &mut Link) {
        let app = &self.site.app;
        let mut message = self.site.random_message();
        if self.client.settings.is_v5() {
            message.has_properties = app.percent(30);
            if self.site.history().has_true_clocks && app.percent(10) {
                message.expiry_s = Some(pick(app, &[1, 2]));
            }
        }
        self.client.publish(link, message);
    }

    /// Adds a subscription, or removes one.
    fn change_subscription(&mut self, link: &mut Link) {
        let new = self.random_subscription();
        let session = self.client.session();
        let removes_any = self.site.app.percent(40);
        let existing = self.site.history().subscriptions.iter().rposition(|old| {
            old.session == session && old.unsubscribe.is_none() && (removes_any || old.filter == new.filter)
        });
        match existing {
            Some(number) => self.client.unsubscribe(link, number),
            None => _ = self.client.subscribe(link, new),
        }
    }

    fn random_subscription(&self) -> Subscription {
        let app = &self.site.app;
        let plain = |filter: &str, qos| Subscription { filter: filter.to_owned(), qos, ..Subscription::default() };
        let option = || self.client.settings.is_v5() && app.percent(30);
        match self.role {
            Role::Monitor => plain("#", 2),
            Role::Worker => Subscription { is_shared: true, ..plain("jobs/+", pick(app, &[1, 2])) },
            Role::Persistent | Role::Clean => Subscription {
                no_local: option(),
                retain_as_published: option(),
                skips_retained: option(),
                ..plain(pick(app, &FILTERS), self.site.random_qos())
            },
        }
    }
}
