import { useEffect, useState } from 'preact/hooks'

/** The value once it has stopped changing, for work that is too costly for each keystroke. */
export function useSettled<T>(value: T, delayMs = 250): T {
  const [settled, setSettled] = useState(value)
  useEffect(() => {
    const timer = setTimeout(() => setSettled(value), delayMs)
    return () => clearTimeout(timer)
  }, [value])
  return settled
}
