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
  const [copied, setCopied] = useState<string>()
  const onClick = async (): Promise<void> => {
    await copy(text)
    setCopied(text)
    setTimeout(() => setCopied(undefined), thanksMs)
  }
  return (
    <button type="button" onClick={onClick}>
      {copied === text ? say('copied') : label}
    </button>
  )
}

/** Browsers offer the clipboard only to pages over HTTPS, or on the same host. */
async function copy(text: string) {
  if (navigator.clipboard) return navigator.clipboard.writeText(text)
  const holder = document.createElement('textarea')
  holder.value = text
  const focused = document.activeElement
  document.body.append(holder)
  holder.select()
  document.execCommand('copy')
  holder.remove()
  if (focused instanceof HTMLElement) focused.focus()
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
