/** Import this only when needed, because it loads the settings of all features, which doubles the time of a command. */
import { readFileSync } from 'node:fs'
import { Choices } from '../../config/choices.ts'
import { readConfigFiles } from '../../config/config-files.ts'
import { serviceBodies } from '../../config/definitions.ts'
import { schema } from '../../features/features.ts'
import { isObject, spellingOf, type Block } from '../../config/values.ts'
import { parseMerging } from '../../formats/members.ts'
import { decodeText } from '../../formats/text.ts'
import { CliError } from '../cli-error.ts'
import type { CliEnvironment } from '../environment.ts'

/**
 * Reads the same files as the agent: `{"service": {…}}` or `{"services": […]}`, in JSON or HCL. Also accepts the body
 * of a registration request.
 */
export function readServices(file: string, cli: Pick<CliEnvironment, 'printError'>): Block[] {
  const body = requestBodyIn(file)
  if (body) return [body]
  const choices = new Choices(schema)
  readConfigFiles([file], choices)
  if (choices.problems.length > 0) throw new CliError(`Error: ${choices.problems.join('\n')}`)
  for (const warning of choices.warnings) cli.printError(`Warning: ${warning}`)
  const found = serviceBodies(choices)
  if (found.length === 0)
    throw new CliError(`${file} defines no service; expected {"service": {"name": "web"}}`)
  return found
}

/** Undefined if the file is a configuration, where no setting is called `name`, and `service` is an object. */
function requestBodyIn(file: string): Block | undefined {
  try {
    const json = parseMerging(decodeText(readFileSync(file)))
    const isBody =
      isObject(json) &&
      ['name', 'service'].some((name) => typeof json[spellingOf(json, name) ?? name] === 'string')
    return isBody ? json : undefined
  } catch {
    return undefined // Reading it as a configuration file then reports the error.
  }
}
