/** The files that `kv sync` reads. */
import { expand } from '../../src/key-plan/expand.ts'
import { readExport } from '../../src/key-plan/export-file.ts'
import { checkSyntax } from '../../src/key-plan/syntax.ts'
import type { Target } from './targets.ts'

const samples = [
  '[{"key": "a", "flags": 1, "value": "aGk=", "expire": "1h"}]',
  '{"a": {"b": 1.10, /* c */ "d": "e",}}',
  'a: &x\n  b: "c"\n  d: |\n    e\nf: {g: 1}\n',
  '[a]\nb = [1, "c", 2020-01-01]\n',
  '<?xml version="1.0"?><a b="c">&amp;&#65;<d/></a>',
]

export const keyPlanTargets: readonly Target[] = [
  {
    name: 'files for keys',
    samples: samples.map((text) => Buffer.from(text)),
    open: () => (input) =>
      Promise.all([
        readExport(input),
        expand(input, 'jsonc'),
        expand(input, 'yaml'),
        checkSyntax(input, 'toml'),
        checkSyntax(input, 'xml'),
      ]),
  },
]
