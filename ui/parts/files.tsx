/** Copies text to the clipboard, or saves it to a file. */
import type { ComponentChildren } from 'preact'
import { useState } from 'preact/hooks'
import { say } from './language.tsx'

const thanksMs = 2_000

export function CopyButton({
  text,
  label = say('copy'),
}: {
  text: string
  label?: string
}): ComponentChildren {
  const [last, setLast] = useState<{ text: string; isCopied: boolean }>()
  const onClick = async (): Promise<void> => {
    setLast({ text, isCopied: await copy(text) })
    setTimeout(() => setLast(undefined), thanksMs)
  }
  return (
    <button type="button" onClick={onClick}>
      {last?.text === text ? say(last.isCopied ? 'copied' : 'copyFailed') : label}
    </button>
  )
}

async function copy(text: string): Promise<boolean> {
  try {
    await navigator.clipboard.writeText(text)
    return true
  } catch {
    // Browsers offer the clipboard only to pages over HTTPS, or on the same host.
    return copyBySelection(text)
  }
}

function copyBySelection(text: string): boolean {
  const holder = document.createElement('textarea')
  holder.value = text
  const focused = document.activeElement
  document.body.append(holder)
  holder.select()
  const isCopied = document.execCommand('copy')
  holder.remove()
  if (focused instanceof HTMLElement) focused.focus()
  return isCopied
}

/** Characters that file systems reject, or that would reorder the displayed name. */
const unfit = /[\p{Cc}\u200e\u200f\u202a-\u202e\u2066-\u2069/\\:*?"<>|]/gu

export function saveFile(name: string, content: BlobPart) {
  const href = URL.createObjectURL(new Blob([content]))
  const link = document.createElement('a')
  link.href = href
  link.download = name.replaceAll(unfit, '-')
  link.click()
  URL.revokeObjectURL(href)
}
