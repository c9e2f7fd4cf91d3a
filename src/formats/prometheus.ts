/** The text format of Prometheus, version 0.0.4. */

export function promHeading(name: string, type: string, help: string): string {
  return `# HELP ${name} ${help}\n# TYPE ${name} ${type}\n`
}

export function promSample(name: string, labels: Iterable<readonly [string, string]>, value: number): string {
  const pairs = Array.from(labels, ([label, text]) => `${label}="${escaped(text)}"`)
  return pairs.length === 0 ? `${name} ${value}\n` : `${name}{${pairs.join(',')}} ${value}\n`
}

/** Prometheus knows only these three escapes, and rejects the whole scrape for any other. */
function escaped(text: string): string {
  return /[\\"\n]/.test(text) ? text.replaceAll(/[\\"]/g, '\\$&').replaceAll('\n', '\\n') : text
}
