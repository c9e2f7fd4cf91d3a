/** Which removed names the changelog fails to tell users about. A name is a line of the list, such as `flag kv put -cas`. */

/** The text under "Before you upgrade" in the sections that are newer than `release`. That title is a heading, or bold. */
function stepsSince(release: string, changelog: string): string {
  const [newer = ''] = changelog.split(`\n## ${release}\n`)
  const blocks = newer.split(/^(?=#|\*\*)/m)
  return blocks.filter((block) => /^[#* ]+Before you upgrade/.test(block)).join('\n')
}

/** What users type or read: the last word, and of a field or an export only its last part. */
export function spellingOf(name: string): string {
  const word = name.split(' ').at(-1) ?? ''
  return /^(field|export) /.test(name) ? (word.split('.').at(-1) ?? '') : word
}

function isQuoted(spelling: string, text: string): boolean {
  const whole = new RegExp(`(?<![\\w-])${RegExp.escape(spelling)}(?![\\w/-]|\\.\\w)`)
  return (text.match(/`[^`]+`/g) ?? []).some((code) => whole.test(code))
}

/** The flags of a command leave with it, as do the parameters of an operation and the members of a field or an export. */
function isPartOf(name: string, owner: string): boolean {
  const [kind, ...words] = owner.split(' ')
  const prefix = kind === 'operation' ? words[0] : words.join(' ')
  const rest = name.slice(name.indexOf(' ') + 1)
  const hasParts = ['command', 'operation', 'field', 'export'].includes(kind ?? '')
  return hasParts && name !== owner && [' ', '.'].some((mark) => rest.startsWith(`${prefix}${mark}`))
}

export function withoutUpgradeStep(removed: readonly string[], release: string, changelog: string): string[] {
  const steps = stepsSince(release, changelog)
  return removed.filter(
    (name) => !isQuoted(spellingOf(name), steps) && !removed.some((owner) => isPartOf(name, owner)),
  )
}
