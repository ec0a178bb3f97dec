// Routing by URL fragment, so that views can be bookmarked and shared.
import { useEffect, useState } from "preact/hooks";

/** @param {string} view @param {Record<string, string | undefined>} [values] */
export function link(view, values = {}) {
  const query = String(
    new URLSearchParams(Object.entries(values).flatMap(([key, value]) => (value ? [[key, value]] : []))),
  );
  return `#/${view}${query && `?${query}`}`;
}

function current() {
  const [view, ...query] = location.hash.replace(/^#\/?/, "").split("?");
  return { view: view || "overview", query: new URLSearchParams(query.join("?")) };
}

/** Changes parameters of the current URL without adding a history entry. @param {Record<string, string>} values */
export function amend(values) {
  const { view, query } = current();
  location.replace(link(view, { ...Object.fromEntries(query), ...values }));
}

/** A link to another part of the current page and tab. @param {Record<string, string>} values */
export function within(values) {
  const { view, query } = current();
  return link(view, { name: query.get("name") ?? "", tab: query.get("tab") ?? "", ...values });
}

export function useRoute() {
  const [route, setRoute] = useState(current);
  useEffect(() => {
    const follow = () => setRoute(current());
    addEventListener("hashchange", follow);
    follow();
    return () => removeEventListener("hashchange", follow);
  }, []);
  return route;
}
