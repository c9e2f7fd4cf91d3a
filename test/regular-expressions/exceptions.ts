/** Each key is a file, a space, and the start of an expression as it is written there. */
import type { Example } from './find.ts'

const configuration = "it reads only the operator's configuration"
const flag = 'it reads only a flag of the command line'

/** Expressions that are super-linear, or whose pattern a user writes, and why that is harmless. */
export const exceptions: Readonly<Record<string, string>> = {
  'src/system/host-memory.ts /^\\d+:': "it reads the kernel's list of this process's control groups",
  'src/system/windows.ts /^[ \\t]+[^:': 'it reads the short lines that a command of Windows prints',
  'src/cli/kv/globs.ts /\\\\.|': flag,
  'src/config/address-template.ts /\\s*\\{\\{-': configuration,
  'src/config/address-template.ts /\\{\\{(.*?)': configuration,
  'src/config/clouds.ts /\\s*("': configuration,
  'src/config/clouds.ts /([^\\s=]*(?:key': configuration,
  'src/config/interfaces.ts new RegExp(text)': 'the operator writes the pattern, in an address template',
  'src/config/tls-files.ts /-----BEGIN [A-Z ]*PRIVATE': "it reads only the operator's key file",
  'src/key-plan/shell-pattern.ts new RegExp(':
    'the user writes the pattern in a flag, and it runs in that command',
  'ui/keys/code.tsx ': 'it colours only lines of up to 1,000 characters',
}

/** Patterns that a function composes are checked with these values. A comment says why others are no slower. */
export const examples: Readonly<Record<string, Example>> = {
  // Both callers pass constant words.
  'src/cloud/ask.ts new RegExp(': { names: 'code|__type|reason|error' },
  // The path of one of our routes.
  'src/api/http/request-path.ts new RegExp(': { pattern: '/v1/kv/' },
  // A marker has only letters, digits and underscores, and an indent only blanks.
  'src/formats/hcl.ts new RegExp(`^([': { marker: 'EOF' },
  'src/formats/hcl.ts new RegExp(`^${indent}': { indent: ' \t ' },
  // All callers pass constant words.
  'src/cloud/s3-client.ts new RegExp(': { name: 'Message' },
  // It is only compiled, to learn whether the script exists.
  'src/features/mesh/entries/validation/envoy-pattern.ts new RegExp(': { name: 'Ogham' },
  // The text is escaped, so the pattern has no repetition.
  'src/key-plan/search.ts new RegExp(': { text: '(a+)+$', ignoresCase: true },
  'ui/keys/value-search.tsx new RegExp(': { query: { text: '(a+)+$', ignoresCase: true } },
  // A marker has only letters and digits.
  'ui/keys/yaml-layout.ts new RegExp(': { marker: 'scalar7' },
}
