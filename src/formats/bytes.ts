export const MiB = 1_048_576

const units = ['bytes', 'KiB', 'MiB', 'GiB', 'TiB'] as const

/** For messages, with three or four digits: `512 bytes`, `38.4 MiB`. */
export function formatBytes(bytes: number): string {
  let [value, unit] = [bytes, 0]
  for (; value >= 1_024 && unit < units.length - 1; unit++) value /= 1_024
  return `${Number(value.toPrecision(value < 1_000 ? 3 : 4))} ${units[unit]}`
}
