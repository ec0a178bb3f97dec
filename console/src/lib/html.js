// Templates. Interpolated values become text or attribute values, never markup.
import htm from "htm";
import { h } from "preact";

export const html = htm.bind(h);

/** A listener that passes on a field's value. @param {(value: string) => void} handle */
export const withValue = (handle) => (/** @type {Event} */ event) =>
  handle(/** @type {HTMLInputElement} */ (event.currentTarget).value);

/** A submit listener that passes on the form's fields without navigating. @param {(fields: FormData) => void} handle */
export const withFields = (handle) => (/** @type {Event} */ event) => {
  event.preventDefault();
  handle(new FormData(/** @type {HTMLFormElement} */ (event.currentTarget)));
};
