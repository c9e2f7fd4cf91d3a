import { RE2JS, RE2JSException } from 're2js'
import { unlimited, type Budget } from '../base/budget.ts'
import { failure } from '../base/failure.ts'
import { ownText } from '../base/own-text.ts'
import { patternCost } from './pattern-cost.ts'
import { processLocal } from '../base/process-local.ts'

/**
 * A regular expression in Go's syntax (RE2). Its run time is linear, but a character may take as many steps as there are
 * instructions. So both methods throw `limits.too-costly` before they exceed the budget.
 */
export interface Pattern {
  foundIn(text: string, budget?: Budget): boolean
  /** Returns the first match and its groups, or an empty list. */
  groupsIn(text: string, budget?: Budget): readonly string[]
}

/**
 * Maximum number of instructions, each of which may be tried for every
 * character. Typical expressions have a few dozen.
 */
const sizeMax = 1_000
/**
 * Maximum number of characters. Parsing longer expressions takes long, and
 * nearly all would have too many instructions.
 */
const lengthMax = 4_000

const units = {
  match: 0.2,
  character: 0.01,
  /** For each instruction in a new state of the automaton. */
  state: 0.15,
  /** Without the automaton, for each instruction and character. */
  step: 0.02,
} as const

/** The total for all compiled expressions. Evicted ones are recompiled on demand. */
const programsBytesMax = 32 * 1_048_576
/** The memory limit for one automaton's states. Above it, the automaton resets or gives up. */
const statesBytesMax = 2 * 1_048_576
/** The memory that a compiled expression retains, per unit of cost. */
const bytesPerUnit = 150

/** The compiled patterns, keyed by source, oldest first. */
const loaded = processLocal(() => ({ patterns: new Map<string, LoadedPattern>(), bytes: 0 }))

/** Throws `pattern.malformed`, or `limits.too-costly` before compiling. */
export function compilePattern(source: string, budget: Budget = unlimited): Pattern {
  const known = loaded.patterns.get(source)
  const cost = known?.cost ?? compileCost(source)
  // Charge for cached patterns too, so that the outcome does not depend on earlier requests.
  budget.spend(cost)
  // A substring of a request would keep the whole request in memory.
  return known ?? new LoadedPattern(ownText(source), cost)
}

/** In the units of a `Budget`. */
export const compileCost = (source: string): number => (source.length > lengthMax ? 0 : patternCost(source))

/** Throws `pattern.malformed`. Caches nothing, because only proxies run the expression. */
export function checkPattern(source: string): void {
  compile(source)
}

/** Matches whole strings. Has no cost limit, so use it only for expressions that we generate. */
export function wholeMatcher(source: string): (text: string) => boolean {
  const compiled = RE2JS.compile(source)
  return (text) => compiled.matches(text)
}

class LoadedPattern implements Pattern {
  readonly cost: number
  readonly #source: string
  #program: Program | undefined
  #bytes = 0

  constructor(source: string, cost: number) {
    this.cost = cost
    this.#source = source
    this.#load(unlimited)
  }

  foundIn(text: string, budget: Budget = unlimited): boolean {
    const program = this.#program ?? this.#load(budget)
    try {
      return program.foundIn(text, budget)
    } finally {
      this.#weigh(program)
    }
  }

  groupsIn(text: string, budget: Budget = unlimited): readonly string[] {
    return (this.#program ?? this.#load(budget)).groupsIn(text, budget)
  }

  #load(budget: Budget): Program {
    const twin = loaded.patterns.get(this.#source)
    budget.spend(this.cost)
    const program = new Program(compile(this.#source))
    if (twin) twin.#drop()
    loaded.patterns.set(this.#source, this)
    this.#program = program
    this.#weigh(program)
    return program
  }

  #weigh({ statesBytes }: Program): void {
    const bytes = Math.ceil(this.cost * bytesPerUnit) + statesBytes
    loaded.bytes += bytes - this.#bytes
    this.#bytes = bytes
    if (loaded.bytes <= programsBytesMax) return
    for (const other of loaded.patterns.values()) {
      if (other !== this) other.#drop()
      if (loaded.bytes <= programsBytesMax) return
    }
  }

  #drop(): void {
    loaded.patterns.delete(this.#source)
    loaded.bytes -= this.#bytes
    this.#bytes = 0
    this.#program = undefined
  }
}

type Automaton = ReturnType<RE2JS['re2']>['dfa']

/**
 * Charges for the work that a match really takes. The worst case is a thousand times the usual one, so charging that
 * would refuse ordinary filters.
 */
class Program {
  readonly #compiled: RE2JS
  /** Undefined for plain text and for expressions without ambiguity, which take one step for each character. */
  readonly #automaton: Automaton | undefined
  #budget = unlimited

  constructor(compiled: RE2JS) {
    const engine = compiled.re2()
    this.#compiled = compiled
    // The prefilter would scan the text once for each word of the expression, without being charged to the budget.
    engine.prefilter = null
    this.#automaton = engine.prefixComplete || engine.onepass ? undefined : this.#metered(engine.dfa)
  }

  get statesBytes(): number {
    return this.#automaton ? statesBytesMax - this.#automaton.memBudget : 0
  }

  foundIn(text: string, budget: Budget): boolean {
    budget.spend(units.match + units.character * text.length)
    this.#budget = budget
    return this.#compiled.test(text)
  }

  groupsIn(text: string, budget: Budget): readonly string[] {
    const groups = this.#compiled.groupCount()
    // One search finds the match and another its groups, whose positions each step copies.
    budget.spend(this.#costOfSteps(text.length) * (2 + groups / 10))
    const matcher = this.#compiled.matcher(text)
    if (!matcher.find()) return []
    return Array.from({ length: groups + 1 }, (_, group) => matcher.group(group) ?? '')
  }

  #costOfSteps(characters: number): number {
    return units.step * this.#compiled.programSize() * characters
  }

  /** The library builds the states while it reads the text, and falls back to single steps if they are too many. */
  #metered(automaton: Automaton): Automaton {
    const [makeState, match] = [automaton.makeState.bind(automaton), automaton.match.bind(automaton)]
    automaton.stateBudget = automaton.memBudget = statesBytesMax
    automaton.makeState = (...args) => {
      const state = makeState(...args) as { readonly nfaStates: readonly number[] } | null
      this.#budget.spend(2 + units.state * (state?.nfaStates.length ?? 0))
      return state
    }
    automaton.match = (input: { endPos(): number }, ...args) => {
      const isFound = match(input, ...args) as boolean | null
      if (isFound === null) this.#budget.spend(this.#costOfSteps(input.endPos()))
      return isFound as boolean
    }
    return automaton
  }
}

function compile(source: string): RE2JS {
  try {
    const compiled = source.length > lengthMax ? undefined : RE2JS.compile(source)
    if (compiled && compiled.programSize() <= sizeMax) return compiled
  } catch (error) {
    if (error instanceof RE2JSException) throw failure('pattern.malformed', { reason: error.message })
    throw error
  }
  throw failure('pattern.malformed', { reason: 'error parsing regexp: expression too large' })
}
