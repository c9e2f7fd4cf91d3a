/** In a file of its own, because filters load the library for regular expressions. */
import type { Fields } from '../../../api/filter/fields.ts'
import { filterFrom, type Filter } from '../../../api/filter/filter.ts'
import { RegistryError } from '../../../base/failure.ts'
import { CliError } from '../../cli-error.ts'

export function compileFilter(expression: string | undefined, fields: Fields): Filter {
  try {
    return filterFrom(expression, fields)
  } catch (error) {
    throw error instanceof RegistryError ? new CliError(error.message) : error
  }
}
