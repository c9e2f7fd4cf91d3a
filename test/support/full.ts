/**
 * `npm test -- --full` adds what CI leaves to a release: files named `*.full.test.ts`, tests with `{ tags: 'full' }`,
 * and the repetitions that a test asks for here.
 */
export const isFull: boolean = process.env['FULL_TESTS'] === '1'

/** Further rows of a table: `test.each([1, ...ifFull(2, 3)])`. */
export const ifFull = <const Rows extends readonly unknown[]>(...rows: Rows): Rows[number][] =>
  isFull ? [...rows] : []
