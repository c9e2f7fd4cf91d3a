/** Copies text to the clipboard, or saves it to a file. */
import { h } from './dom.js'
import { say } from './language.js'

const thanksMs = 2_000
/** The text that was copied last, for as long as the button confirms it. */
let copied = ''

/** @param {string} text @param {() => void} redraw @param {string} [title] */
export function copyButton(text, redraw, title = say('copy')) {
  return h(
    'button',
    {
      type: 'button',
      onclick: async () => {
        await copy(text)
        copied = text
        redraw()
        setTimeout(() => {
          copied = ''
          redraw()
        }, thanksMs)
      },
    },
    copied === text && text !== '' ? say('copied') : title,
  )
}

/** Browsers offer the clipboard only to pages over HTTPS, or on the same host. @param {string} text */
async function copy(text) {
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

/** @param {string} name @param {BlobPart} content */
export function saveFile(name, content) {
  const href = URL.createObjectURL(new Blob([content]))
  const link = document.createElement('a')
  link.href = href
  link.download = name.replaceAll(unfit, '-')
  link.click()
  URL.revokeObjectURL(href)
}
