/** Actions with consequences: they ask for confirmation, and report errors. */
import { signal } from '@preact/signals'
import type { ComponentChildren } from 'preact'
import { useMemo } from 'preact/hooks'
import { withNamespace } from '../namespaces/label.tsx'
import { DialogTitle } from './dialog-title.tsx'
import { placeOf } from './focus.ts'
import { say } from './language.tsx'
import { useMounted } from './mount.ts'

export interface Action {
  /** The question. */
  readonly title: string
  /** Comes before everything else, for example that the action cannot be undone. */
  readonly warning?: ComponentChildren
  /** Other datacenters may replicate what it changes. */
  readonly isReplicated?: boolean
  /** Its button must not name the open namespace. */
  readonly coversAllNamespaces?: boolean
  /** Its consequences. */
  readonly about: ComponentChildren
  /** Inputs, for what the action needs to know. */
  readonly fields?: ComponentChildren
  /** Inputs that most users leave alone. They do not take the focus from the button to cancel. */
  readonly options?: ComponentChildren
  /** Of the button. Without it, the user has to do something elsewhere. */
  readonly name?: string | undefined
  /** Enter confirms it at once; otherwise, the button to cancel has the focus first. */
  readonly isHarmless?: boolean
  /** Gets the value of each field; rejects with a message for the user. */
  readonly run?: (valueOf: (field: string) => string) => Promise<unknown>
}

/** A quicker action needs no notice. */
const slowMs = 500

export class Actions {
  readonly asked = signal<Action | (() => Action)>()
  readonly error = signal<Error>()
  /** The number of actions that have kept the user waiting, as during an election. */
  readonly slow = signal(0)
  /** Counts the dialogs, so that one which follows another opens anew. */
  turn = 0
  /** Where the dialog was opened. */
  #returnFocus = (): void => {}

  /** A function runs again whenever a signal that it reads changes. */
  ask(action: Action | (() => Action)): void {
    if (!this.asked.value) this.#returnFocus = placeOf(document.activeElement)
    this.asked.value = action
    this.turn++
  }

  close(): void {
    // The browser returns the focus only if the element is still there.
    if (document.activeElement === document.body) this.#returnFocus()
    this.asked.value = undefined
  }

  /** Clears the error, because the user is retrying. */
  clear(): void {
    this.error.value = undefined
  }

  /** Runs an action without asking for confirmation. */
  async run(run: () => Promise<unknown>): Promise<void> {
    this.clear()
    let isSlow = false
    const timer = setTimeout(() => {
      isSlow = true
      this.slow.value++
    }, slowMs)
    try {
      await run()
    } catch (error) {
      this.error.value = error instanceof Error ? error : new Error(String(error))
    } finally {
      clearTimeout(timer)
      if (isSlow) this.slow.value--
    }
  }
}

/** Render `ActionOutlet` with the result. */
export const useActions = (): Actions => useMemo(() => new Actions(), [])

/** The error of the last action, and the dialog of the next one. */
export function ActionOutlet({ actions }: { actions: Actions }): ComponentChildren {
  // The button of a long form may be far from the error.
  const reveal = useMounted((element) => element.scrollIntoView({ block: 'nearest' }))
  const [asked, error] = [actions.asked.value, actions.error.value]
  return (
    <>
      {actions.slow.value > 0 && (
        <p class="notice warning waiting" role="status">
          {say('waitingForAgent')}
        </p>
      )}
      {error && (
        <p class="notice critical" role="alert" ref={reveal}>
          {error.message}
        </p>
      )}
      {asked && (
        <Dialog key={actions.turn} action={typeof asked === 'function' ? asked() : asked} actions={actions} />
      )}
    </>
  )
}

/** Closing a dialog, instead of just removing it, restores the focus. */
const closeAround = (element: Element): void => element.closest('dialog')?.close()

function Dialog({ action, actions }: { action: Action; actions: Actions }): ComponentChildren {
  const { title, warning, isReplicated, about, name, isHarmless = false, fields, run } = action
  const show = useMounted<HTMLDialogElement>((dialog) => dialog.showModal())
  const submit = (form: HTMLFormElement): void => {
    const values = new FormData(form)
    closeAround(form)
    if (run) void actions.run(() => run((field) => (values.get(field) as string | null) ?? ''))
  }
  return (
    <dialog ref={show} aria-labelledby="question" onClose={() => actions.close()}>
      <form
        onSubmit={(event) => {
          event.preventDefault()
          submit(event.currentTarget)
        }}
      >
        <DialogTitle title={title} isReplicated={isReplicated} />
        {warning && <p class="notice">{warning}</p>}
        <div>{about}</div>
        {fields}
        {action.options}
        <span class="actions">
          <button
            type="button"
            autofocus={!isHarmless && !fields}
            onClick={(event) => closeAround(event.currentTarget)}
          >
            {say(name ? 'cancel' : 'close')}
          </button>
          {name && (
            <button class={isHarmless ? 'main' : 'danger'} autofocus={isHarmless && !fields}>
              {action.coversAllNamespaces ? name : withNamespace(name)}
            </button>
          )}
        </span>
      </form>
    </dialog>
  )
}
