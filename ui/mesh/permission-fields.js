/** The HTTP permissions of an intention as the values of a form, and back. Pure. */

/**
 * @import { Intention } from '../answers.d.ts'
 * @typedef {NonNullable<Intention['Permissions']>[number]} Permission
 * @typedef {{ name: string, test: string, value: string, isInverted: boolean, ignoresCase: boolean }} HeaderFields
 * @typedef {{ action: 'allow' | 'deny', pathTest: string, path: string, methods: string[], headers: HeaderFields[] }} RuleFields
 */

export const pathTests = /** @type {const} */ (['PathPrefix', 'PathExact', 'PathRegex'])
export const headerTests = /** @type {const} */ (['Exact', 'Prefix', 'Suffix', 'Contains', 'Regex'])

/** @returns {RuleFields} */
export const newRule = () => ({
  action: 'allow',
  pathTest: 'PathPrefix',
  path: '/',
  methods: [],
  headers: [],
})

/** @returns {HeaderFields} */
export const newHeader = () => ({ name: '', test: 'Exact', value: '', isInverted: false, ignoresCase: false })

/** Whether case can be ignored. @param {string} test */
export const comparesText = (test) => test !== 'Present' && test !== 'Regex'

/** @param {Permission} permission @returns {RuleFields} */
export function fieldsOf({ Action: action, HTTP: http = {} }) {
  const pathTest = pathTests.find((test) => http[test]) ?? 'PathPrefix'
  const headers = (http.Header ?? []).map((header) => {
    const test = headerTests.find((each) => header[each])
    const { Name: name, Invert = false, IgnoreCase = false } = header
    return {
      name,
      test: test ?? 'Present',
      value: (test && header[test]) ?? '',
      isInverted: Invert,
      ignoresCase: IgnoreCase,
    }
  })
  return { action, pathTest, path: http[pathTest] ?? '', methods: [...(http.Methods ?? [])], headers }
}

/** @param {RuleFields} rule @returns {Permission} */
export function permissionOf({ action, pathTest, path, methods, headers }) {
  const Header = headers.map(({ name, test, value, isInverted, ignoresCase }) => ({
    Name: name.trim(),
    [test]: test === 'Present' || value,
    ...(isInverted && { Invert: true }),
    ...(ignoresCase && comparesText(test) && { IgnoreCase: true }),
  }))
  return {
    Action: action,
    HTTP: {
      ...(path && { [pathTest]: path }),
      ...(Header.length > 0 && { Header }),
      ...(methods.length > 0 && { Methods: methods }),
    },
  }
}
