//! Path-vector routing table for regions that are not fully meshed.
//!
//! Neighbours advertise their routes to each other. The shortest route wins; ties go to the one in use, then to the first by
//! name. Routes through this region are ignored, so there are no loops, and a neighbour's routes are dropped when it disconnects.
//!
//! **Invariants**
//! - I1  a route contains no region twice, nor this one, and begins with a neighbour.
//! - I2  a neighbour is reached directly, whatever others advertise.
//!
//! **Out of scope**  Forwarding frames (`relay`).

use base::RegionName;
use std::collections::BTreeMap;

/// The regions on the path to a destination: the next hop first, the destination last.
pub type Route = Vec<RegionName>;

/// Maximum regions per route. More distant ones are unreachable: each hop adds its delay to every frame.
pub const ROUTE_LEN_MAX: usize = 8;

/// The routes of one region.
#[derive(Clone, Debug)]
pub struct RouteTable {
    own: RegionName,
    /// Neighbour → the routes that it advertised.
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

    /// The route to each reachable region.
    pub fn best(&self) -> &BTreeMap<RegionName, Route> {
        &self.best
    }

    pub fn neighbours(&self) -> impl Iterator<Item = &RegionName> {
        self.advertised.keys()
    }

    /// Adds a neighbour, which has advertised no routes yet.
    pub fn connect(&mut self, neighbour: RegionName) {
        self.advertised.insert(neighbour, Vec::new());
        self.refresh();
    }

    pub fn disconnect(&mut self, neighbour: &RegionName) {
        self.advertised.remove(neighbour);
        self.refresh();
    }

    /// Replaces the routes that a neighbour advertises.
    pub fn handle_advertisement(&mut self, neighbour: &RegionName, routes: Vec<Route>) {
        if let Some(advertised) = self.advertised.get_mut(neighbour) {
            let own = &self.own;
            *advertised = routes.into_iter().filter(|route| is_valid_route(route, own, neighbour)).collect(); // I1
            self.refresh();
        }
    }

    /// Whether a neighbour is region `to`, or has a route to it that does not lead back here.
    pub fn reaches(&self, neighbour: &RegionName, to: &RegionName) -> bool {
        let advertised = self.advertised.get(neighbour);
        advertised.is_some_and(|routes| neighbour == to || routes.iter().any(|route| route.last() == Some(to)))
    }

    /// The routes to advertise to a neighbour.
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
        assert_eq!((to(&routes, "e"), to(&routes, "d")), ("c e".to_owned(), String::new()), "no route ends at d");
        routes.connect(region("b"));
        routes.handle_advertisement(&region("b"), vec![route("e")]);
        assert_eq!(to(&routes, "e"), "c e", "an equally short route causes no change");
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
        assert_eq!(routes.best().len(), 1, "routes from an unconnected region are ignored");
    }
}
