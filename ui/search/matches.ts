/** Finds the best matches among many names in one pass. */

/**
 * All words must occur in the text. Equal names come first, then those whose last part begins with the search, then those
 * that contain it. Otherwise the order stays.
 * @param items with `name` and `text` in lower case
 */
export function bestMatches<Item extends { name: string; text: string }>(
  items: readonly Item[],
  search: string,
  most: number,
): { best: Item[]; count: number } {
  const phrase = search.trim().toLowerCase()
  const words = phrase.split(/\s+/)
  const ranks: Item[][] = [[], [], [], []]
  let count = 0
  for (const item of items) {
    const { name, text } = item
    if (!words.every((word) => text.includes(word))) continue
    count++
    const isStart = name.startsWith(phrase, name.lastIndexOf('/') + 1)
    const rank = ranks[name === phrase ? 0 : isStart ? 1 : name.includes(phrase) ? 2 : 3]
    if (rank && rank.length < most) rank.push(item)
  }
  return { best: ranks.flat().slice(0, most), count }
}
