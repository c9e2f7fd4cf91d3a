/** Files, and the keys that they give. `test/interop/spring-keys.test.ts` checks the same files against Spring. */

const empty = '${proconsul.empty:}'
const forProfile = 'spring.config.activate.on-profile'

export const springSamples: readonly (readonly [file: string, text: string, keys: Record<string, string>])[] =
  [
    [
      'a.yml',
      'b.c: {d: x}\ne: [x, {f: y}, [z]]\n',
      { 'a/b/c/d': 'x', 'a/e[0]': 'x', 'a/e[1]/f': 'y', 'a/e[2][0]': 'z' },
    ],
    [
      'a.yml',
      'b:\nc: ""\nd: ~\nf: "null"\ng: {h}\n',
      { 'a/b': empty, 'a/c': empty, 'a/d': empty, 'a/f': 'null', 'a/g/h': empty },
    ],
    [
      'a.yml',
      'b: {404: x, "5": x, "[c.d]": x, on: x, ~: x}',
      { 'a/b[404]': 'x', 'a/b/5': 'x', 'a/b[c.d]': 'x', 'a/b[true]': 'x', 'a/b[null]': 'x' },
    ],
    [
      'a.yml',
      'b: &b {x: 1, y: &y 2}\ne: &e {y: 3, z: 4}\nc: {x: *y, <<: [*b, *e]}\nd: {<<: *b, y: 5, "<<": 6}\n',
      {
        'a/b/x': '1',
        'a/b/y': '2',
        'a/e/y': '3',
        'a/e/z': '4',
        'a/c/x': '2',
        'a/c/y': '2',
        'a/c/z': '4',
        'a/d/x': '1',
        'a/d/y': '5',
        'a/d/<<': '6',
      },
    ],
    ['a.yml', 'b: |\n  ü\nc: >\n  x\n  y', { 'a/b': 'ü\n', 'a/c': 'x y' }],
    ['a.yml', 'b: []\nc: [[], x]\n', { 'a/b': empty, 'a/c[0]': empty, 'a/c[1]': 'x' }],
    ['a.yml', 'b: |\n  x\n', { 'a/b': 'x\n' }],
    ['a.yml', 'b: "x\\n"', { 'a/b': 'x\n' }],
    [
      'a.yml',
      'b: {c: 1}\nb.c: 2\nd..e: 3\ncloud.config.a.git: 4',
      { 'a/b/c': '2', 'a/d..e': '3', 'a/cloud.config.a.git': '4' },
    ],
    [
      'a.yml',
      `b: 1\nc: 1\n---\nb: 2\n---\n${forProfile}: dev, prod\nb: 3\n---\n${forProfile}: [prod, default]\nb: 4\n---\n`,
      { 'a/b': '2', 'a/c': '1', 'a,dev/b': '3', 'a,prod/b': '4', 'a,default/b': '4' },
    ],
    [
      'application-eu-1.yml',
      `b: 1\n---\n${forProfile}: eu-1\nc: 1`,
      { 'application,eu-1/b': '1', 'application,eu-1/c': '1' },
    ],
    [
      'a.properties',
      '# für\\\n b.c = x \nd:y\\\n  z\ne f\n! g\nh\ni\\=j=\\u00fc\\t\\\\\nk[0]=010#\n #---\nl==',
      {
        'a/b/c': 'x ',
        'a/d': 'yz',
        'a/e': 'f',
        'a/h': empty,
        'a/i=j': 'ü\t\\',
        'a/k[0]': '010#',
        'a/l': '=',
      },
    ],
    ['a.properties', `b=1\nb=2\n#---\n${forProfile}=prod\n #---\nb=3\n`, { 'a/b': '2', 'a,prod/b': '3' }],
    scalars({
      OFF: 'false',
      Yes: 'true',
      y: 'y',
      '010': '8',
      '089': '089',
      '-0x1F': '-31',
      '0b11': '3',
      '+1_000': '1000',
      '1.10': '1.1',
      '1e3': '1000.0',
      '-0.0': '-0.0',
      '0.001': '0.001',
      '.0001': '1.0E-4',
      '10000000.': '1.0E7',
      '-.inf': '-Infinity',
      '.NaN': 'NaN',
      '12:30': '750',
      '1:01.5': '61.5',
      '99999999999999999999': '99999999999999999999',
      '2020-01-01': '2020-01-01',
      '"010"': '010',
      '!!str 1.10': '1.10',
    }),
  ]

function scalars(texts: Record<string, string>): (typeof springSamples)[number] {
  const keys = Object.values(texts).map((text, at) => [`a/b[${at}]`, text] as const)
  return ['a.yaml', `b:\n- ${Object.keys(texts).join('\n- ')}\n`, Object.fromEntries(keys)]
}

/** Valid YAML 1.2, and why Spring rejects it. */
export const dialectSamples: readonly (readonly [text: string, rejected?: string])[] = [
  ['a: 1\n\t\nb: 1', 'tab'],
  ['a: 1\n\t# c\n', 'tab'],
  ['a: "1"\t# c', 'tab'],
  ['a:\t1', 'tab'],
  ['a: [1,\t2]', 'tab'],
  ['a: b\n \tc', 'tab'],
  ['z: |\n x\na: b\n \tc', 'tab'],
  ['a: !Secret123', 'tag'],
  ['a: !!secret 1', 'tag'],
  ['a: b\u007F', 'control'],
  ['a: "\\/"', 'escape'],
  ['a: &b.c 1', 'anchor'],
  ['a:\n  b\n: 1', 'nameless'],
  [' : 1', 'nameless'],
  ['a: |\n x\n: 1', 'nameless'],
  ['? a\n: 1'],
  ['a: [b?c]', 'unquoted'],
  ['a: {b: :c}', 'unquoted'],
  ['a: 1\t# c\t\nb\t: x\ty\t\n'],
  ['a: |\n x\n \ty\nb: "\t\\\\/"\nc: \'\\/\''],
  ['a: !!str 1\nb: &b-1 ["c?", {d: 1}]\ne: f?g\nh: "!i"'],
]
