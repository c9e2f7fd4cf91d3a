/** What a layout is computed from, and what it consists of. */

export interface Point {
  readonly x: number
  readonly y: number
}

export interface Size {
  readonly width: number
  readonly height: number
}

/** Where lines meet a box. */
export interface Port {
  readonly at: Point
  readonly inward: Point
}

export interface Task {
  readonly ids: readonly string[]
  readonly pairs: readonly (readonly [from: string, to: string])[]
  /** Of a box. `gap` lies between two columns. */
  readonly size: Size & { readonly gap: number; readonly isNarrow: boolean }
}

export interface Layout extends Size {
  readonly boxWidth: number
  /** The centres of the boxes. */
  readonly places: Map<string, Point>
  readonly bends: Map<string, Point[]>
  /** Only in a ring. */
  readonly ports?: Map<string, Port>
}

/** As SVG paths. */
export interface Line {
  readonly path: string
  readonly head: string
  /** Where its badge goes. */
  readonly middle: Point
}
