/** The names in the program's own tables that users depend on. */
import { RouteTable } from '../../src/api/routing/route-table.ts'
import { conditionTable } from '../../src/domain/condition-table.ts'
import { failures } from '../../src/base/failure.ts'
import { backupMetrics } from '../../src/cli/backup/metrics.ts'
import { commandTable } from '../../src/cli/command-table.ts'
import { foreignSettings } from '../../src/config/foreign-settings.ts'
import { features, metricTable, schema } from '../../src/features/features.ts'
import { proxyMetrics } from '../../src/features/mesh/proxy/metrics.ts'

export async function programNames(): Promise<string[]> {
  const commands = await Promise.all(
    Object.entries(commandTable).map(async ([name, entry]) => {
      const flags = Object.values((await entry.load()).help.flags).flatMap((table) => Object.keys(table))
      return [`command ${name}`, ...flags.map((flag) => `flag ${name} -${flag}`)]
    }),
  )
  const { all } = new RouteTable(features.flatMap(({ routes }) => routes ?? []))
  const tolerated = [...foreignSettings].flatMap(([key, { fate }]) => (fate === 'refused' ? [] : key))
  return [
    ...all.map(({ method, pattern }) => `route ${method} ${pattern}`),
    ...commands.flat(),
    ...[...schema.settings.keys(), ...tolerated].map((key) => `setting ${key}`),
    ...Object.keys({ ...metricTable, ...backupMetrics, ...proxyMetrics }).map((name) => `metric ${name}`),
    ...Object.keys(failures).map((code) => `error ${code}`),
    ...Object.keys(conditionTable).map((code) => `condition ${code}`),
  ]
}
