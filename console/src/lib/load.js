// Loading for views: at once, then again and again while the page can be seen.
import { useLayoutEffect, useRef, useState } from "preact/hooks";
import { reasonOf } from "./api.js";

export const LIVE_MS = 2_000;
export const CALM_MS = 5_000;

/**
 * What was loaded last stays while a later try fails. Without `everyMs` only a failure is tried again.
 * @template T @param {() => Promise<T>} load @param {unknown[]} about what `load` depends on @param {number} [everyMs]
 * @returns {{ data?: T, error?: string, reload: () => void }}
 */
export function useLoad(load, about, everyMs) {
  const key = JSON.stringify(about);
  const [state, setState] = useState(/** @type {{ key: string, data?: T, error?: string }} */ ({ key }));
  const [round, setRound] = useState(0);
  const latest = useRef(load);
  latest.current = load;
  // Before the next frame is drawn: each step of a first view would wait for one.
  useLayoutEffect(() => {
    let [isOver, timer] = [false, 0];
    const again = () => {
      if (document.hidden) document.addEventListener("visibilitychange", again, { once: true });
      else if (!isOver) run();
    };
    const run = async () => {
      let waitMs = everyMs;
      try {
        const data = await latest.current();
        if (!isOver) setState({ key, data });
      } catch (error) {
        if (!isOver) setState((old) => ({ key, data: old.key === key ? old.data : undefined, error: reasonOf(error) }));
        waitMs ??= CALM_MS;
      }
      if (waitMs && !isOver) timer = setTimeout(again, waitMs);
    };
    run();
    return () => {
      isOver = true;
      clearTimeout(timer);
    };
  }, [key, round, everyMs]);
  return { ...(state.key === key && state), reload: () => setRound((old) => old + 1) };
}
