// Templates. Whatever is put into one becomes text or the value of an attribute, never markup.
import htm from "htm";
import { h } from "preact";

export const html = htm.bind(h);

/** A listener that hands on what a field holds. @param {(value: string) => void} take */
export const withValue = (take) => (/** @type {Event} */ event) =>
  take(/** @type {HTMLInputElement} */ (event.currentTarget).value);

/** A listener for a form, which never leaves the page. @param {(fields: FormData) => void} take */
export const withFields = (take) => (/** @type {Event} */ event) => {
  event.preventDefault();
  take(new FormData(/** @type {HTMLFormElement} */ (event.currentTarget)));
};
