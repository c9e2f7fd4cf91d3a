/** What cannot be edited in a stored record: its IDs, origin and dates. */
import type { ComponentChildren } from 'preact'
import { useState } from 'preact/hooks'
import { accessLink } from '../parts/addresses.ts'
import { CopyButton } from '../parts/files.tsx'
import { dateOf, list, say, verbatim } from '../parts/language.tsx'
import type { AccessRecord } from './kinds.ts'

export function RecordFacts({ record }: { record: AccessRecord }): ComponentChildren {
  const {
    AccessorID,
    ID = AccessorID,
    SecretID,
    AuthMethod,
    CreateTime,
    ExpirationTime,
    Local,
    Datacenters,
  } = record
  if (!ID) return undefined
  return (
    <dl class="card record-facts">
      <Fact name={AccessorID ? say('accessorId') : 'ID'}>
        <span class="mono">{verbatim(ID)}</span>
        <CopyButton text={ID} label={say('copyId')} />
      </Fact>
      {SecretID && (
        <Fact name={say('secretId')}>
          <Secret text={SecretID} />
        </Fact>
      )}
      {AccessorID && AuthMethod && (
        <Fact name={say('authMethod')}>
          <a href={accessLink('auth-methods', AuthMethod)}>{verbatim(AuthMethod)}</a>
        </Fact>
      )}
      {AccessorID && <Fact name={say('valid')}>{say(Local ? 'inThisDatacenter' : 'inAllDatacenters')}</Fact>}
      {Datacenters?.[0] && (
        <Fact name={say('onlyInDatacenters')}>
          <span>{list(Datacenters.map(verbatim))}</span>
        </Fact>
      )}
      {CreateTime && <Fact name={say('created')}>{dateOf(new Date(CreateTime))}</Fact>}
      {ExpirationTime && <Fact name={say('expires')}>{dateOf(new Date(ExpirationTime))}</Fact>}
    </dl>
  )
}

function Fact({ name, children }: { name: string; children: ComponentChildren }): ComponentChildren {
  return (
    <div>
      <dt>{name}</dt>
      <dd>{children}</dd>
    </div>
  )
}

/** Hidden at first, because others may see the screen. */
function Secret({ text }: { text: string }): ComponentChildren {
  const [isShown, setIsShown] = useState(false)
  if (text === '<hidden>') return say('secretNeedsWrite')
  return (
    <>
      {isShown ? (
        <code class="mono" translate={false}>
          {text}
        </code>
      ) : (
        <span class="mono" aria-hidden="true">
          {'•'.repeat(36)}
        </span>
      )}
      <CopyButton text={text} label={say('copySecret')} />
      <button type="button" onClick={() => setIsShown(!isShown)}>
        {say(isShown ? 'hideSecret' : 'show')}
      </button>
    </>
  )
}
