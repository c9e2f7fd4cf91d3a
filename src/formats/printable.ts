/** Makes untrusted names safe to print. */

/** A terminal executes these, or they reorder or break the line. */
const control = /[\p{Cc}\p{Bidi_Control}\p{Zl}\p{Zp}]/gu

/** Writes control characters as `\u001b`, which JSON and HCL read back inside quotes. */
export function printable(text: string): string {
  return text.replaceAll(control, (char) => `\\u${char.charCodeAt(0).toString(16).padStart(4, '0')}`)
}
