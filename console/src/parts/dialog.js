// Dialogs. One that does something dangerous asks for the name of what it is done to.
/** @import { ComponentChildren } from "preact" */
import { useLayoutEffect, useRef, useState } from "preact/hooks";
import { reasonOf } from "../lib/api.js";
import { html, withFields, withValue } from "../lib/html.js";
import { Notice } from "./bits.js";

/** The browser keeps the focus inside, closes it on Escape and gives the focus back. @param {{ title: string, onClose: () => void, children: ComponentChildren }} props */
export function Dialog({ title, onClose, children }) {
  const dialog = useRef(/** @type {HTMLDialogElement | null} */ (null));
  useLayoutEffect(() => dialog.current?.showModal(), []);
  return html`<dialog ref=${dialog} aria-label=${title} onClose=${onClose}><h2>${title}</h2>${children}</dialog>`;
}

/** A listener for a button in a dialog. @param {Event} event */
export const close = (event) => /** @type {HTMLElement} */ (event.currentTarget).closest("dialog")?.close();

/**
 * `run` answers what was done, in words.
 * @param {{ title: string, verb: string, name: string, isReady?: boolean, run: (fields: FormData) => Promise<string>,
 *   onClose: () => void, children: ComponentChildren }} props
 */
export function Confirm({ title, verb, name, isReady = true, run, onClose, children }) {
  const [typed, setTyped] = useState("");
  const [{ isBusy, done, error }, setState] = useState(
    /** @type {{ isBusy?: boolean, done?: string, error?: string }} */ ({}),
  );
  const closer = useRef(/** @type {HTMLButtonElement | null} */ (null));
  useLayoutEffect(() => void (done && closer.current?.focus()), [done]);
  const mayRun = isReady && !isBusy && !done && typed.trim() === name.trim() && typed !== "";
  const submit = withFields(async (fields) => {
    if (!mayRun) return;
    setState({ isBusy: true });
    setState(
      await run(fields).then(
        (done) => ({ done }),
        (error) => ({ error: reasonOf(error) }),
      ),
    );
  });
  return html`
    <${Dialog} title=${title} onClose=${onClose}>
      <form onSubmit=${submit}>
        <fieldset disabled=${isBusy} hidden=${Boolean(done)}>
          ${children}
          <label><span>Type <code>${name}</code> to confirm</span>
            <input autocomplete="off" autocapitalize="off" spellcheck=${false} value=${typed} onInput=${withValue(setTyped)} />
          </label>
        </fieldset>
        ${error && html`<${Notice} tone="bad">${error}<//>`}
        ${done && html`<${Notice} tone="good">${done}<//>`}
        <footer>
          <button type="button" ref=${closer} onClick=${close}>${done || isBusy ? "Close" : "Cancel"}</button>
          ${!done && html`<button class="danger" disabled=${!mayRun}>${isBusy ? "Working…" : verb}</button>`}
        </footer>
      </form>
    <//>`;
}
