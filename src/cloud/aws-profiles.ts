/** The profiles in `~/.aws/config` and `~/.aws/credentials`. */
import { readFile } from 'node:fs/promises'
import { join } from 'node:path'
import type { CloudContext } from './ask.ts'

export type Profile = Readonly<Record<string, string | undefined>>

export interface Profiles {
  /** The file names, for error messages. */
  readonly files: string
  readonly byName: ReadonlyMap<string, Profile>
}

/** If both files have a setting, the credentials file wins. */
export async function readProfiles({ environment, home }: CloudContext): Promise<Profiles> {
  const config = await read(environment['AWS_CONFIG_FILE'], join(home, '.aws/config'))
  const credentials = await read(environment['AWS_SHARED_CREDENTIALS_FILE'], join(home, '.aws/credentials'))
  const byName = new Map<string, Profile>()
  const add = (name: string, settings: Profile): void =>
    void byName.set(name, { ...byName.get(name), ...settings })
  for (const [title, settings] of sectionsIn(config.text)) {
    const name = title === 'default' ? title : /^profile\s+(?!\s)"?(.+?)"?$/.exec(title)?.[1]
    if (name !== undefined) add(name, settings)
  }
  for (const [name, settings] of sectionsIn(credentials.text)) add(name, settings)
  return { files: `${config.file} or ${credentials.file}`, byName }
}

/** System services often cannot read their home directory, so only an explicitly selected file must be readable. */
async function read(chosen: string | undefined, usual: string): Promise<{ file: string; text: string }> {
  const file = chosen || usual
  const text = await readFile(file, 'utf8').catch((error: NodeJS.ErrnoException) => {
    if (chosen && error.code !== 'ENOENT') throw new Error(`${file} cannot be read: ${error.message}`)
    return ''
  })
  return { file, text }
}

function sectionsIn(text: string): readonly (readonly [title: string, settings: Profile])[] {
  const sections: [string, Record<string, string>][] = []
  /** A setting without a value, such as `s3 =`, owns the lines below it that are indented further. */
  let parentIndent = Infinity
  for (const line of text.split(/\r?\n/)) {
    const title = /^\s*\[([^\]]*)\]/.exec(line)?.[1]
    if (title !== undefined) {
      sections.push([title.trim(), {}])
      parentIndent = Infinity
    }
    const [, indent = '', name, rest = ''] = /^(\s*)(\w+)\s*[=:](.*)$/.exec(line) ?? []
    const settings = sections.at(-1)?.[1]
    if (name === undefined || !settings || indent.length > parentIndent) continue
    const value = rest.replace(/\s[#;].*/, '').trim()
    parentIndent = value === '' ? indent.length : Infinity
    settings[name.toLowerCase()] = value.replace(/^"([^"]*)"$/, '$1')
  }
  return sections
}
