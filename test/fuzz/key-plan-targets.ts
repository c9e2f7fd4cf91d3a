/** The files that `kv sync` reads. */
import { expand } from '../../src/key-plan/expand.ts'
import { readExport } from '../../src/key-plan/export-file.ts'
import { findMistake } from '../../src/key-plan/mistakes.ts'
import { expandForSpring } from '../../src/key-plan/spring/expand.ts'
import { checkSyntax } from '../../src/key-plan/syntax.ts'
import type { Target } from './targets.ts'

const samples = [
  '[{"key": "a", "flags": 1, "value": "aGk=", "expire": "1h"}]',
  '{"a": {"b": 1.10, /* c */ "d": "e",}}',
  'a: &x\n  b: "c"\n  d: |\n    e\nf: {g: 1}\n',
  'a: &x {b: [010, ~]}\nc: {<<: *x}\n',
  'a.b=c\\\n d\n#---\nspring.config.activate.on-profile=e\nf:\\u00fc',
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
        expandForSpring({ application: 'a', value: input, format: 'yaml' }, ''),
        expandForSpring({ application: 'a', value: input, format: 'properties' }, ''),
        findMistake(input, 'yaml', 'a.yml'),
        findMistake(input, 'jsonc', 'appsettings.json'),
        checkSyntax(input, 'toml'),
        checkSyntax(input, 'xml'),
      ]),
  },
]
