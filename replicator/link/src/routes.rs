//! By which way each region is reached, when not all are connected with all.
//!
//! **What**  Neighbours tell each other the ways that they have, region by region. The shortest is taken; of two equally short ones
//! the one in use, else the first by name. A way that leads through this region is none for it, so nothing goes in a circle, and
//! what a lost neighbour told is forgotten with it.
//!
//! **Invariants**
//! - I1  a way names no region twice, nor this one, and begins with a neighbour.
//! - I2  a neighbour is reached directly, whatever others tell.
//!
//! **Not here**  Frames on their way (`transit`).

use base::RegionName;
use std::collections::BTreeMap;

/// The regions on the way to the last of them, the nearest first.
pub type Route = Vec<RegionName>;

/// Regions on one way. Further ones are not reached: each adds its delay to every frame.
pub const ROUTE_LEN_MAX: usize = 8;

/// What one region knows of ways.
#[derive(Clone, Debug)]
pub struct RouteTable {
    own: RegionName,
    /// Neighbour → the ways that it has.
    advertised: BTreeMap<RegionName, Vec<Route>>,
    best: BTreeMap<RegionName, Route>,
}

impl RouteTable {
    pub fn new(own: RegionName) -> Self {
        Self { own, advertised: BTreeMap::new(), best: BTreeMap::new() }
    }

    pub fn own(&self) -> &RegionName {
        &self.own
    }

    /// The way to each region that can be reached.
    pub fn best(&self) -> &BTreeMap<RegionName, Route> {
        &self.best
    }

    pub fn neighbours(&self) -> impl Iterator<Item = &RegionName> {
        self.advertised.keys()
    }

    /// A region is connected, and has told nothing yet.
    pub fn connect(&mut self, neighbour: RegionName) {
        self.advertised.insert(neighbour, Vec::new());
        self.refresh();
    }

    pub fn disconnect(&mut self, neighbour: &RegionName) {
        self.advertised.remove(neighbour);
        self.refresh();
    }

    /// A neighbour tells all ways that it has.
    pub fn handle_advertisement(&mut self, neighbour: &RegionName, routes: Vec<Route>) {
        if let Some(advertised) = self.advertised.get_mut(neighbour) {
            let own = &self.own;
            *advertised = routes.into_iter().filter(|route| is_valid_route(route, own, neighbour)).collect(); // I1
            self.refresh();
        }
    }

    /// Whether a neighbour is a region, or has a way to it that does not lead back here.
    pub fn reaches(&self, neighbour: &RegionName, to: &RegionName) -> bool {
        let advertised = self.advertised.get(neighbour);
        advertised.is_some_and(|routes| neighbour == to || routes.iter().any(|route| route.last() == Some(to)))
    }

    /// The ways that a neighbour may use.
    pub fn routes_for(&self, neighbour: &RegionName) -> Vec<Route> {
        let usable = self.best.values().filter(|route| route.len() < ROUTE_LEN_MAX && !route.contains(neighbour));
        usable.cloned().collect()
    }

    fn refresh(&mut self) {
        let mut best: BTreeMap<RegionName, Route> =
            self.advertised.keys().map(|neighbour| (neighbour.clone(), vec![neighbour.clone()])).collect(); // I2
        for (neighbour, routes) in &self.advertised {
            for route in routes {
                let Some(to) = route.last() else { continue };
                let route: Route = std::iter::once(neighbour).chain(route).cloned().collect();
                let used = self.best.get(to);
                let key = |route: &Route| (route.len(), used != Some(route), route.clone());
                if best.get(to).is_none_or(|other| key(&route) < key(other)) {
                    best.insert(to.clone(), route);
                }
            }
        }
        self.best = best;
    }
}

/// I1
fn is_valid_route(route: &Route, own: &RegionName, neighbour: &RegionName) -> bool {
    let twice = route.iter().enumerate().any(|(at, region)| route[..at].contains(region));
    !route.is_empty() && route.len() < ROUTE_LEN_MAX && !twice && !route.contains(own) && !route.contains(neighbour)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn region(name: &str) -> RegionName {
        RegionName::parse(name).unwrap()
    }

    fn route(names: &str) -> Route {
        names.split(' ').map(region).collect()
    }

    fn to(routes: &RouteTable, name: &str) -> String {
        let route =
            routes.best().get(&region(name)).map(|route| route.iter().map(RegionName::as_str).collect::<Vec<_>>());
        route.unwrap_or_default().join(" ")
    }

    #[test]
    fn the_shortest_route_wins_and_ties_keep_the_current_one() {
        let mut routes = RouteTable::new(region("a"));
        routes.connect(region("c"));
        routes.handle_advertisement(&region("c"), vec![route("d e"), route("e")]);
        assert_eq!((to(&routes, "e"), to(&routes, "d")), ("c e".to_owned(), String::new()), "d ends no way");
        routes.connect(region("b"));
        routes.handle_advertisement(&region("b"), vec![route("e")]);
        assert_eq!(to(&routes, "e"), "c e", "an equal way is no reason to change");
        routes.disconnect(&region("c"));
        assert_eq!((to(&routes, "e"), to(&routes, "c")), ("b e".to_owned(), String::new()));
        routes.connect(region("e"));
        assert_eq!(to(&routes, "e"), "e");
    }

    #[test]
    fn i1_cyclic_and_overlong_routes_are_ignored() {
        let mut routes = RouteTable::new(region("a"));
        routes.connect(region("b"));
        let long: Route = (0..ROUTE_LEN_MAX).map(|at| region(&format!("r{at}"))).collect();
        routes.handle_advertisement(&region("b"), vec![route("a c"), route("b c"), route("d d"), Vec::new(), long]);
        assert_eq!(routes.best().len(), 1);
        assert!(!routes.reaches(&region("b"), &region("c")) && routes.reaches(&region("b"), &region("b")));
        routes.handle_advertisement(&region("x"), vec![route("c")]);
        assert_eq!(routes.best().len(), 1, "who is not connected tells nothing");
    }
}
