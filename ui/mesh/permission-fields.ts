/** The HTTP permissions of an intention as the values of a form, and back. Pure. */
import type { IntentionPermission } from '../../sdk/src/gen/api.ts'

export interface HeaderFields {
  readonly name: string
  readonly test: (typeof headerTests)[number] | 'Present'
  readonly value: string
  readonly isInverted: boolean
  readonly ignoresCase: boolean
}

export interface RuleFields {
  readonly action: 'allow' | 'deny'
  readonly pathTest: (typeof pathTests)[number]
  readonly path: string
  readonly methods: string[]
  readonly headers: readonly HeaderFields[]
}

const pathTests = ['PathPrefix', 'PathExact', 'PathRegex'] as const
const headerTests = ['Exact', 'Prefix', 'Suffix', 'Contains', 'Regex'] as const

export const newRule = (): RuleFields => ({
  action: 'allow',
  pathTest: 'PathPrefix',
  path: '/',
  methods: [],
  headers: [],
})

export const newHeader = (): HeaderFields => ({
  name: '',
  test: 'Exact',
  value: '',
  isInverted: false,
  ignoresCase: false,
})

/** Whether case can be ignored. */
export const comparesText = (test: string) => test !== 'Present' && test !== 'Regex'

export function fieldsOf({ Action: action, HTTP: http = {} }: IntentionPermission): RuleFields {
  const pathTest = pathTests.find((test) => http[test]) ?? 'PathPrefix'
  const headers = (http.Header ?? []).map((header): HeaderFields => {
    const test = headerTests.find((each) => header[each])
    const { Name: name = '', Invert = false, IgnoreCase = false } = header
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

export function permissionOf({ action, pathTest, path, methods, headers }: RuleFields): IntentionPermission {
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
