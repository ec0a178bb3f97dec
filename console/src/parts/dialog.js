// Modal dialogs. A dialog for an irreversible action requires the user to type the name of the object.
/** @import { ComponentChildren } from "preact" */
import { useLayoutEffect, useRef, useState } from "preact/hooks";
import { reasonOf } from "../lib/api.js";
import { html, withFields, withValue } from "../lib/html.js";
import { Notice } from "./bits.js";

/** Attributes of a field for a name or code, which the browser must not correct. */
export const VERBATIM = { autocomplete: "off", autocapitalize: "off", spellcheck: false };

/**
 * The browser traps the focus, closes the dialog on Escape, and then restores the focus.
 * @param {{ title: string, onClose: () => void, children: ComponentChildren }} props
 */
export function Dialog({ title, onClose, children }) {
  const dialog = useRef(/** @type {HTMLDialogElement | null} */ (null));
  useLayoutEffect(() => dialog.current?.showModal(), []);
  return html`<dialog ref=${dialog} aria-label=${title} onClose=${onClose}><h2>${title}</h2>${children}</dialog>`;
}

/** Click handler that closes the enclosing dialog. @param {Event} event */
export const close = (event) => /** @type {HTMLElement} */ (event.currentTarget).closest("dialog")?.close();

/**
 * `run` returns a success message, or nothing to close the dialog. If it throws, the form stays open with the error.
 * `verb` labels the submit button. A form that `repeats` can be submitted again after a success.
 * @typedef {{ title: string, verb: string, isReady?: boolean, isDangerous?: boolean, repeats?: boolean,
 *   run: (fields: FormData) => Promise<ComponentChildren | void>, onClose: () => void, children: ComponentChildren }} FormProps
 */

/** @param {FormProps} props */
export function FormDialog({ title, verb, isReady = true, isDangerous, repeats, run, onClose, children }) {
  const [{ isBusy, result, error }, setState] = useState(
    /** @type {{ isBusy?: boolean, result?: ComponentChildren, error?: string }} */ ({}),
  );
  const closeButton = useRef(/** @type {HTMLButtonElement | null} */ (null));
  const isDone = Boolean(result) && !repeats;
  useLayoutEffect(() => void (isDone && closeButton.current?.focus()), [isDone]);
  const canRun = isReady && !isBusy && !isDone;
  const submit = withFields(async (fields) => {
    if (!canRun) return;
    setState({ isBusy: true });
    try {
      const result = await run(fields);
      if (result) setState({ result });
      else closeButton.current?.click();
    } catch (error) {
      setState({ error: reasonOf(error) });
    }
  });
  return html`
    <${Dialog} title=${title} onClose=${onClose}>
      <form onSubmit=${submit}>
        <fieldset disabled=${isBusy} hidden=${isDone}>${children}</fieldset>
        ${error && html`<${Notice} tone="bad">${error}<//>`}
        ${result && html`<${Notice} tone="good">${result}<//>`}
        <footer>
          <button type="button" ref=${closeButton} onClick=${close}>${result || isBusy ? "Close" : "Cancel"}</button>
          ${!isDone && html`<button class=${isDangerous ? "danger" : "primary"} disabled=${!canRun}>${isBusy ? "Working…" : verb}</button>`}
        </footer>
      </form>
    <//>`;
}

/** A form that can be submitted only after the user has typed `name`. @param {FormProps & { name: string }} props */
export function Confirm({ name, isReady = true, children, ...form }) {
  const [typed, setTyped] = useState("");
  return html`
    <${FormDialog} ...${form} isDangerous isReady=${isReady && typed !== "" && typed.trim() === name.trim()}>
      ${children}
      <label><span>Type <code>${name}</code> to confirm</span>
        <input ...${VERBATIM} value=${typed} onInput=${withValue(setTyped)} />
      </label>
    <//>`;
}

/**
 * State for a view that opens dialogs. The view renders `dialog`; `open` shows a component with the given props and `onClose`.
 * @param {() => void} [afterClose]
 */
export function useDialog(afterClose) {
  const [shown, setShown] = useState(/** @type {{ Component: Function, props: object } | null} */ (null));
  const onClose = () => {
    setShown(null);
    afterClose?.();
  };
  return {
    dialog: shown && html`<${shown.Component} ...${shown.props} onClose=${onClose} />`,
    open: (/** @type {Function} */ Component, /** @type {object} */ props) => setShown({ Component, props }),
  };
}

/** A labelled control, with an optional hint below it. @param {{ label: string, hint?: ComponentChildren, children: ComponentChildren }} props */
export const Field = ({ label, hint, children }) =>
  html`<div class="field"><label>${label}${children}</label>${hint && html`<small class="dim">${hint}</small>`}</div>`;
