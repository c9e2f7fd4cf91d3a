import { readFile } from 'node:fs/promises'

/** Returns the trimmed text. `name` says in error messages what the file should contain. */
export async function readCredential(name: string, file: string): Promise<string> {
  const fail = (reason: string): never => {
    throw new Error(`cannot read ${name} from ${file} (${reason}); check that file and its permissions`)
  }
  const text = await readFile(file, 'utf8').catch(({ code }: NodeJS.ErrnoException) => fail(String(code)))
  return text.trim() || fail('it is empty')
}
