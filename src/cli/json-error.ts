/** Returns the message of a JSON syntax error with its line, which V8 omits for an unexpected token. */
export function describeJsonError(text: string, { message }: Error): string {
  if (message.startsWith('Unexpected end')) return `${message} ${placeOf(text, text.length)}`
  if (!isUnexpectedToken(message)) return message
  // The shortest prefix with this error ends with the token.
  let [good, bad] = [0, text.length]
  while (bad - good > 1) {
    const middle = Math.floor((good + bad) / 2)
    if (hasUnexpectedToken(text.slice(0, middle))) bad = middle
    else good = middle
  }
  return `Unexpected token ${JSON.stringify(text[good])} in JSON ${placeOf(text, good)}`
}

function placeOf(text: string, offset: number): string {
  const lines = text.slice(0, offset).split('\n')
  return `(line ${lines.length} column ${(lines.at(-1) ?? '').length + 1})`
}

const isUnexpectedToken = (message: string): boolean => message.startsWith('Unexpected token')

function hasUnexpectedToken(text: string): boolean {
  try {
    JSON.parse(text)
    return false
  } catch (error) {
    return isUnexpectedToken((error as Error).message)
  }
}
