/** The list of all intentions. */
import type { ComponentChildren } from 'preact'
import type { Intention } from '../../sdk/src/gen/api.ts'
import type { Actions } from '../parts/actions.tsx'
import { ActionOutlet, useActions } from '../parts/actions.tsx'
import { SearchField } from '../parts/filters.tsx'
import { Heading } from '../parts/heading.tsx'
import { say, verbatim, written } from '../parts/language.tsx'
import { Listing } from '../parts/listing.tsx'
import { useTitle } from '../parts/navigation.ts'
import { Absence } from '../parts/visibility.tsx'
import { deletion, intentionCommand, reversal } from './changes.tsx'
import { verdictOf, type Verdict } from './decision.ts'
import { NewIntentionButton, useIntentions } from './new-intention.tsx'
import { useMatches } from './reads.ts'
import { CallEnds, DecisionMark, MeshTabs, PermissionList, rulesLink, verdictText } from './wording.tsx'
import { WriteWarnings } from './writes.tsx'

export function IntentionList(): ComponentChildren {
  useTitle(say('intentions'))
  const intentions = useIntentions()
  const { policy, source } = useMatches('destination', '*', 10_000)
  const actions = useActions()
  const all = intentions.value ?? []
  const hidden = say('intentionsHidden')
  return (
    <>
      <MeshTabs current="intentions" />
      <Heading
        title={
          <>
            {say('intentions')} <small>{all.length > 0 && written(all.length)}</small>
          </>
        }
      >
        <SearchField label={say('searchIntentions')} />
        <NewIntentionButton actions={actions} />
      </Heading>
      <ActionOutlet actions={actions} />
      <WriteWarnings />
      <p class="policy">{source.status === 'pending' ? say('loading') : policyText(policy)}</p>
      {all.length > 0 && (
        <Listing
          items={all}
          responses={[intentions]}
          hidden={hidden}
          nameOf={(each) => `${9 - each.Precedence} ${keyOf(each)}`}
          textOf={textOf}
          row={(each) => (
            <IntentionRow key={keyOf(each)} intention={each} policy={policy} actions={actions} />
          )}
        />
      )}
      {intentions.value?.length === 0 && (
        <Absence responses={[intentions]} hidden={hidden}>
          <div class="empty">
            <p>{say('noIntentions')}</p>
            <pre translate={false} tabIndex={0}>
              {intentionCommand('create', { SourceName: 'web', DestinationName: 'db' })}
            </pre>
          </div>
        </Absence>
      )}
    </>
  )
}

const policyText = (policy: Verdict): string =>
  say(policy === 'allow' ? 'defaultAllows' : policy === 'deny' ? 'defaultDenies' : 'defaultUnknown')

const keyOf = ({ SourceName, DestinationName, SourcePeer }: Intention): string =>
  JSON.stringify([SourceName, DestinationName, SourcePeer])

function textOf(intention: Intention): string {
  const { SourceName, DestinationName, Action, Description, Permissions = [] } = intention
  const paths = Permissions.map(({ HTTP }) => HTTP?.PathExact ?? HTTP?.PathPrefix ?? HTTP?.PathRegex)
  return [SourceName, DestinationName, Action, verdictText(verdictOf(intention)), Description, ...paths].join(
    ' ',
  )
}

function IntentionRow({
  intention,
  policy,
  actions,
}: {
  intention: Intention
  policy: Verdict
  actions: Actions
}): ComponentChildren {
  const { SourceName, DestinationName, SourcePeer, Action, Description, Precedence } = intention
  const labelOf = (name: string) => say('isNow', { name, state: `${SourceName} → ${DestinationName}` })
  const button = (name: string, dialog: typeof deletion) => (
    <button
      class={dialog === deletion ? 'destructive' : undefined}
      aria-label={labelOf(name)}
      onClick={() => actions.ask(dialog(intention))}
    >
      {name}
    </button>
  )
  return (
    <li>
      <div class="row plain call intention">
        <CallEnds ends={intention} hasLinks />
        <small>{say('precedenceIs', { precedence: Precedence })}</small>
        <DecisionMark verdict={verdictOf(intention)} />
        {/* A peer's intention can only be changed through its config entry. One with permissions would lose them if given a single action. */}
        {!SourcePeer && (
          <span class="actions">
            {Action && button(say(Action === 'allow' ? 'deny' : 'allow'), reversal)}
            {DestinationName !== '*' && (
              <a class="button" href={rulesLink(intention)} aria-label={labelOf(say('httpRules'))}>
                {say('httpRules')}
              </a>
            )}
            {button(say('delete'), deletion)}
          </span>
        )}
        {Description && <span class="why">{verbatim(Description)}</span>}
        <PermissionList intention={intention} policy={policy} />
      </div>
    </li>
  )
}
