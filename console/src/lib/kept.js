// Browser storage. If it is disabled, values last as long as the page.

/** @param {"localStorage" | "sessionStorage"} area */
function storage(area) {
  /** @type {Map<string, string>} */
  const fallback = new Map();
  return {
    /** @param {string} key */
    get(key) {
      try {
        return fallback.get(key) ?? window[area].getItem(`meridian.${key}`) ?? "";
      } catch {
        return "";
      }
    },
    /** @param {string} key @param {string} value */
    set(key, value) {
      try {
        window[area].setItem(`meridian.${key}`, value);
      } catch {
        fallback.set(key, value);
      }
    },
  };
}

export const sessionStore = storage("sessionStorage");
export const localStore = storage("localStorage");
