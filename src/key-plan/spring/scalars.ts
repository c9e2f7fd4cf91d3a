/**
 * Spring gives unquoted scalars the types of YAML 1.1, while a key holds only text. So a key must have the text
 * that Java would print: `010` is 8, `1_000` is 1000, `1.10` is 1.1, and `off` is false.
 */

export const isNull = (source: string): boolean => /^(?:~|null|Null|NULL)?$/.test(source)

/** Undefined unless Spring reads it as a boolean or a number. */
export function typedText(source: string): string | undefined {
  if (/^(?:[Yy]es|YES|[Tt]rue|TRUE|[Oo]n|ON)$/.test(source)) return 'true'
  if (/^(?:[Nn]o|NO|[Ff]alse|FALSE|[Oo]ff|OFF)$/.test(source)) return 'false'
  return numberText(source)
}

const integer = /^(?:0|0b_*[01][01_]*|0_*[0-7][0-7_]*|0x_*[\da-fA-F][\da-fA-F_]*|[1-9][\d_]*)$/
const decimal = /^(?:\d[\d_]*(?:\.[\d_]*|(?=[eE]))|\.[\d_]+)(?:[eE][-+]?\d+)?$/
/** SnakeYAML takes anything longer for text. */
const numberLengthMax = 1_024

export function numberText(source: string): string | undefined {
  if (source.length > numberLengthMax) return undefined
  if (/^\.(?:nan|NaN|NAN)$/.test(source)) return 'NaN'
  const [sign, unsigned] = [source.startsWith('-') ? '-' : '', source.replace(/^[-+]/, '')]
  const digits = unsigned.replaceAll('_', '')
  if (integer.test(unsigned)) return String(BigInt(`${sign}1`) * BigInt(digits.replace(/^0(?=\d)/, '0o')))
  if (decimal.test(unsigned)) return sign + doubleText(Number(digits))
  if (/^\.(?:inf|Inf|INF)$/.test(unsigned)) return `${sign}Infinity`
  if (/^[1-9][\d_]*(?::[0-5]?\d)+$/.test(unsigned)) return String(Number(sign + inBase60(digits)) | 0)
  if (/^\d[\d_]*(?::[0-5]?\d)+\.[\d_]*$/.test(unsigned)) return sign + doubleText(inBase60(digits))
  return undefined
}

const inBase60 = (digits: string): number =>
  digits.split(':').reduce((sum, part) => sum * 60 + Number(part), 0)

/** As `Double.toString`, for a number without a sign. */
function doubleText(number: number): string {
  const isPlain = number === 0 || (number >= 1e-3 && number < 1e7)
  const text = isPlain ? String(number) : number.toExponential().replace(/e\+?/, 'E')
  return text.replace(/^\d+(?=E|$)/, '$&.0')
}
