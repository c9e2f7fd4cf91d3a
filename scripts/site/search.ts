/** The search runs in the browser. VitePress sends it the source of these functions, so they cannot refer to anything outside of them. */

/** Chinese has no spaces, so each pair of adjacent characters counts as a word. */
function tokenize(text: string): string[] {
  const runs = text.match(/\p{sc=Han}+|(?:(?!\p{sc=Han})[\p{L}\p{N}])+/gu) ?? []
  return runs.flatMap((run) =>
    /^\p{sc=Han}{2}/u.test(run) ? [...run.matchAll(/(?=(..))/gu)].map(([, pair = '']) => pair) : run,
  )
}

/** Drops filler words, and the common English endings, so that "rotating a key" finds "Rotate keys". */
function processTerm(term: string): string | null {
  const word = term.toLowerCase()
  if (/^(?:an?|the|to|of|in|on|for|with|through|how|do|i|my|is)$/.test(word)) return null
  return word.replace(/(?<=\w{3})(?:ing|ion|ed|es|e|(?<!s)s)$/, '')
}

/** Guides come before the reference, and both before the notes on releases. */
function boostDocument(id: string): number {
  if (/CHANGELOG|CONTRIBUTING|benchmarks/.test(id)) return 0.3
  return /\/(?:reference|api)\//.test(id) ? 0.7 : 1
}

export const search = {
  provider: 'local',
  options: {
    detailedView: true,
    miniSearch: { options: { tokenize, processTerm }, searchOptions: { fuzzy: 0.1, boostDocument } },
  },
}
