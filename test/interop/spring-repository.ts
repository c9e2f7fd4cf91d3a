/** Generates repositories whose files and documents compete for a few settings. */
import { seededRandom, shuffle } from '../../src/base/random.ts'

export const applications = ['shop', 'order-api']
export const profiles = ['dev', 'prod']
export const settingNames = ['db.url', 'db.max-size', 'hosts', 'mode']

type Document = [name: string, value: string | string[]][]

/** Every value is unique, so it shows which document won. No context has a setting twice, which is always refused. */
export function repositoryOf(seed: number): Record<string, string> {
  const random = seededRandom(seed)
  const pick = (items: readonly string[]): string => items[random.below(items.length)] as string
  const files = new Map<string, Map<string, Document>>()
  let count = 0
  for (const application of ['application', ...applications])
    for (const profile of ['', ...profiles])
      for (const setting of shuffle([...settingNames], random).slice(0, random.below(3) + Number(!profile))) {
        const condition = pick(['', '', profile])
        const stem = profile === condition ? application : `${application}-${profile}`
        const file = `${stem}.${pick(['yml', 'yml', 'yaml', 'properties'])}`
        const name = pick([setting, setting.replace('-s', 'S')])
        const value =
          setting === 'hosts'
            ? Array.from({ length: 1 + random.below(3) }, () => `v${count++}`)
            : `v${count++}`
        const documents = files.get(file) ?? new Map<string, Document>()
        files.set(file, documents.set(condition, [...(documents.get(condition) ?? []), [name, value]]))
      }
  return Object.fromEntries(
    files.entries().map(([file, byCondition]) => {
      const documents = [...byCondition].map(([condition, document]): Document =>
        condition ? [['spring.config.activate.on-profile', condition], ...document] : document,
      )
      if (random.below(8) === 0) shuffle(documents, random)
      return [
        file,
        file.endsWith('.properties')
          ? documents.map(asProperties).join('\n#---\n')
          : documents.map(asYaml).join('\n---\n'),
      ]
    }),
  )
}

const asYaml = (document: Document): string =>
  document.map(([name, value]) => `${name}: ${JSON.stringify(value)}`).join('\n')

const asProperties = (document: Document): string =>
  document
    .flatMap(([name, value]) =>
      Array.isArray(value) ? value.map((item, at) => `${name}[${at}]=${item}`) : `${name}=${value}`,
    )
    .join('\n')
