// Data loading for views: immediately, then by polling while the page is visible.
import { useLayoutEffect, useRef, useState } from "preact/hooks";
import { reasonOf } from "./api.js";

export const FAST_POLL_MS = 2_000;
export const SLOW_POLL_MS = 5_000;

/**
 * The last data is kept when a later attempt fails. Without `everyMs`, only failures are retried.
 * @template T @param {() => Promise<T>} load @param {unknown[]} deps the inputs of `load` @param {number} [everyMs]
 * @returns {{ data?: T, error?: string, reload: () => void }}
 */
export function useLoad(load, deps, everyMs) {
  const key = JSON.stringify(deps);
  const [state, setState] = useState(/** @type {{ key: string, data?: T, error?: string }} */ ({ key }));
  const [round, setRound] = useState(0);
  const latest = useRef(load);
  latest.current = load;
  // A layout effect, or each step of the first view would wait for a frame.
  useLayoutEffect(() => {
    let [isCancelled, timer] = [false, 0];
    const poll = () => {
      if (document.hidden) document.addEventListener("visibilitychange", poll, { once: true });
      else if (!isCancelled) run();
    };
    const run = async () => {
      let waitMs = everyMs;
      try {
        const data = await latest.current();
        if (!isCancelled) setState({ key, data });
      } catch (error) {
        if (!isCancelled)
          setState((old) => ({ key, data: old.key === key ? old.data : undefined, error: reasonOf(error) }));
        waitMs ??= SLOW_POLL_MS;
      }
      if (waitMs && !isCancelled) timer = setTimeout(poll, waitMs);
    };
    run();
    return () => {
      isCancelled = true;
      clearTimeout(timer);
    };
  }, [key, round, everyMs]);
  return { ...(state.key === key && state), reload: () => setRound((old) => old + 1) };
}
