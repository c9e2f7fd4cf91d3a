/** The fields for the HTTP rules of an intention. */
import type { ComponentChildren } from 'preact'
import { focusIn } from '../parts/focus.ts'
import { say } from '../parts/language.tsx'
import { SelectField, TextField, actionOptions, literal } from './fields.tsx'
import { comparesText, newHeader, newRule, type HeaderFields, type RuleFields } from './permission-fields.ts'

const methods = ['GET', 'HEAD', 'POST', 'PUT', 'PATCH', 'DELETE', 'OPTIONS', 'CONNECT', 'TRACE']
const pathOptions = { PathPrefix: say('testStarts'), PathExact: say('testIs'), PathRegex: say('testMatches') }
const headerOptions = {
  Exact: say('testIs'),
  Prefix: say('testStarts'),
  Suffix: say('testEnds'),
  Contains: say('testContains'),
  Regex: say('testMatches'),
  Present: say('testPresent'),
}

const selectorOf = (index: number): string => `.permissions > ol > :nth-child(${index + 1})`

interface EditorProps<T> {
  readonly value: T
  readonly onChange: (change: Partial<T>) => void
  /** Further buttons. */
  readonly children: ComponentChildren
}

export function RuleList({
  rules,
  onChange,
}: {
  rules: readonly RuleFields[]
  onChange: (rules: readonly RuleFields[]) => void
}): ComponentChildren {
  const item = (rule: RuleFields, at: number) => {
    const others = rules.toSpliced(at, 1)
    const moveTo = (to: number) => ({
      thenFocus: selectorOf(to),
      onClick: () => onChange(others.toSpliced(to, 0, rule)),
    })
    return (
      <li key={at}>
        <Rule index={at} value={rule} onChange={(change) => onChange(rules.with(at, { ...rule, ...change }))}>
          {at > 0 && <ListButton text={say('moveUp')} {...moveTo(at - 1)} />}
          {at < others.length && <ListButton text={say('moveDown')} {...moveTo(at + 1)} />}
          <ListButton
            text={say('removeRule')}
            thenFocus=".permissions > div"
            onClick={() => onChange(others)}
          />
        </Rule>
      </li>
    )
  }
  return (
    <>
      <ol>{rules.map(item)}</ol>
      <div>
        <ListButton
          text={say('addRule')}
          thenFocus={selectorOf(rules.length)}
          onClick={() => onChange([...rules, newRule()])}
        />
      </div>
    </>
  )
}

function Rule({
  index,
  value: rule,
  onChange,
  children,
}: EditorProps<RuleFields> & { index: number }): ComponentChildren {
  const { headers } = rule
  return (
    <fieldset>
      <legend>{say('ruleNumber', { number: index + 1 })}</legend>
      <div class="fields">
        <SelectField
          label={say('action')}
          options={actionOptions}
          value={rule.action}
          onChange={(action) => onChange({ action })}
        />
        <SelectField
          label={say('pathTest')}
          options={pathOptions}
          value={rule.pathTest}
          onChange={(pathTest) => onChange({ pathTest })}
        />
        <TextField
          {...literal}
          label={say('pathField')}
          width="wide"
          placeholder={say('anyPath')}
          value={rule.path}
          onChange={(path) => onChange({ path })}
        />
      </div>
      <Methods selected={rule.methods} onChange={(selected) => onChange({ methods: selected })} />
      {headers.map((header, at) => (
        <Header
          key={at}
          value={header}
          onChange={(change) => onChange({ headers: headers.with(at, { ...header, ...change }) })}
        >
          <ListButton
            text={say('removeHeader')}
            thenFocus={`${selectorOf(index)} .actions`}
            onClick={() => onChange({ headers: headers.toSpliced(at, 1) })}
          />
        </Header>
      ))}
      <div class="actions">
        <ListButton
          text={say('addHeader')}
          thenFocus={`${selectorOf(index)} .header:has(+ .actions)`}
          onClick={() => onChange({ headers: [...headers, newHeader()] })}
        />
        {children}
      </div>
    </fieldset>
  )
}

function Methods({
  selected,
  onChange,
}: {
  selected: readonly string[]
  onChange: (selected: string[]) => void
}): ComponentChildren {
  const toggle = (name: string): void =>
    onChange(selected.includes(name) ? selected.filter((each) => each !== name) : [...selected, name])
  return (
    <div class="choices" role="group" aria-label={say('httpMethods')}>
      <small>{say(selected.length > 0 ? 'httpMethods' : 'anyMethod')}</small>
      {methods.map((name) => (
        <button
          key={name}
          type="button"
          translate={false}
          aria-pressed={selected.includes(name)}
          onClick={() => toggle(name)}
        >
          {name}
        </button>
      ))}
    </div>
  )
}

function Header({ value: header, onChange, children }: EditorProps<HeaderFields>): ComponentChildren {
  const flag = (name: 'isInverted' | 'ignoresCase', text: string) => (
    <button type="button" aria-pressed={header[name]} onClick={() => onChange({ [name]: !header[name] })}>
      {text}
    </button>
  )
  return (
    <div class="fields header">
      <TextField
        {...literal}
        required
        label={say('headerField')}
        value={header.name}
        onChange={(name) => onChange({ name })}
      />
      <SelectField
        label={say('headerTest')}
        options={headerOptions}
        value={header.test}
        onChange={(test) => onChange({ test })}
      />
      {header.test !== 'Present' && (
        <TextField
          {...literal}
          required
          label={say('headerValue')}
          width="wide"
          value={header.value}
          onChange={(value) => onChange({ value })}
        />
      )}
      <span class="choices">
        {flag('isInverted', say('invertTest'))}
        {comparesText(header.test) && flag('ignoresCase', say('ignoreCase'))}
        {children}
      </span>
    </div>
  )
}

/** Adds, moves or removes an item. `thenFocus` selects the element that the focus moves into. */
function ListButton({
  text,
  thenFocus,
  onClick,
}: {
  text: string
  thenFocus: string
  onClick: () => void
}): ComponentChildren {
  const click = (): void => {
    onClick()
    // Runs after the render that the change has queued.
    queueMicrotask(() => focusIn(document.querySelector(thenFocus)))
  }
  return (
    <button type="button" onClick={click}>
      {text}
    </button>
  )
}
