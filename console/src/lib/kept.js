// What the browser keeps. Where it is told to keep nothing, values last as long as the page.

/** @param {"localStorage" | "sessionStorage"} place */
function keeper(place) {
  /** @type {Map<string, string>} */
  const unkept = new Map();
  return {
    /** @param {string} key */
    get(key) {
      try {
        return unkept.get(key) ?? window[place].getItem(`meridian.${key}`) ?? "";
      } catch {
        return "";
      }
    },
    /** @param {string} key @param {string} value */
    set(key, value) {
      try {
        window[place].setItem(`meridian.${key}`, value);
      } catch {
        unkept.set(key, value);
      }
    },
  };
}

export const forTab = keeper("sessionStorage");
export const forGood = keeper("localStorage");
