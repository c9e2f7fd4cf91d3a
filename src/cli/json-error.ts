/** The message of a syntax error in JSON, with its line. V8 names none for an unexpected token. */
export function describeJsonError(text: string, { message }: Error): string {
  if (!isUnexpectedToken(message)) return message
  // The shortest prefix with this error ends with the token.
  let [good, bad] = [0, text.length]
  while (bad - good > 1) {
    const middle = Math.floor((good + bad) / 2)
    if (hasUnexpectedToken(text.slice(0, middle))) bad = middle
    else good = middle
  }
  const lines = text.slice(0, good).split('\n')
  const column = (lines.at(-1) ?? '').length + 1
  return `Unexpected token ${JSON.stringify(text[good])} in JSON (line ${lines.length} column ${column})`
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
