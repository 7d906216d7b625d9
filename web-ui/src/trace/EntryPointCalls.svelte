<!-- Calls a resource's entry points by hand, and injects faults into them. -->
<script lang="ts">
  import { offlineResource, onlineResource, type Action } from '../api/actions';
  import {
    callHealthCheck,
    injectFault,
    sendControlCode,
    terminateResource,
  } from '../api/admin-actions';
  import type { ControlResult, EntryPointFault, Resource } from '../api/types';
  import WhatIfButton from '../sim/components/WhatIfButton.svelte';
  import { cluster } from '../stores/cluster.svelte';
  import { ui } from '../stores/ui.svelte';
  import ActionButton from '../ui/ActionButton.svelte';
  import Icon from '../ui/Icon.svelte';

  let {
    resource,
    canInject,
    onInjected,
  }: { resource: Resource; canInject: boolean; onInjected: () => void } = $props();

  const ENTRY_POINTS = [
    'Online',
    'Offline',
    'LooksAlive',
    'IsAlive',
    'Terminate',
    'Open',
    'Close',
    'ResourceControl',
    'Arbitrate',
    'Release',
    'Cancel',
  ];
  const FAULTS = {
    Fail: 'fail',
    Hang: 'hang',
    Lie: 'falsely report success',
    Delay: 'return late',
  };
  /** Codes that need no input (docs/reference/data/control-codes.csv). */
  const CONTROL_CODES = {
    '0x01000005': 'GET_CHARACTERISTICS',
    '0x01000011': 'GET_REQUIRED_DEPENDENCIES',
    '0x01000079': 'ENUM_PRIVATE_PROPERTIES',
    '0x01000081': 'GET_PRIVATE_PROPERTIES',
  };
  const MAX_SHOWN_BYTES = 64;

  const id = $props.id();
  const name = $derived(resource.Name);

  let form = $state<'control' | 'fault' | null>(null);
  let result = $state<{ text: string; isBad: boolean } | null>(null);
  let codeText = $state('0x01000081');
  let draft = $state({
    entryPoint: 'Online',
    kind: 'Fail' as keyof typeof FAULTS,
    node: '',
    code: 5,
    delayMs: 2000,
    isOnce: true,
  });

  const fault = $derived<EntryPointFault>({
    EntryPoint: draft.entryPoint,
    Fault: draft.kind,
    Code: draft.kind === 'Fail' ? draft.code : undefined,
    DelayMs: draft.kind === 'Delay' ? draft.delayMs : undefined,
    Once: draft.isOnce,
    Nodes: draft.node === '' ? [] : [draft.node],
  });

  /** Sends an action, and shows its answer or its refusal beside the buttons. */
  async function call<T>(action: Action, describe: (response: T) => typeof result): Promise<void> {
    result = { text: 'Waiting for a response…', isBad: false };
    const { response, problem } = await ui.attempt(action);
    result = problem === null ? describe(response as T) : { text: problem, isBad: true };
  }

  const checkHealth = (entryPoint: 'LooksAlive' | 'IsAlive') =>
    call<{ Result: boolean }>(callHealthCheck(name, entryPoint), ({ Result }) => ({
      text: `${entryPoint} returned ${Result ? 'TRUE' : 'FALSE'}.`,
      isBad: !Result,
    }));

  function sendControl(event: SubmitEvent): void {
    event.preventDefault();
    void call<ControlResult>(
      sendControlCode(name, Number(codeText)),
      ({ Code, Name, Output, Reason }) => {
        const bytes = [...atob(Output)].map((byte) =>
          byte.charCodeAt(0).toString(16).padStart(2, '0'),
        );
        const ellipsis = bytes.length > MAX_SHOWN_BYTES ? ' …' : '';
        const shown = `${bytes.slice(0, MAX_SHOWN_BYTES).join(' ')}${ellipsis}`;
        return {
          text: `ResourceControl returned ${Code} (${Name}) and ${bytes.length} bytes. ${Reason ?? shown}`,
          isBad: Code !== 0,
        };
      },
    );
  }

  function inject(event: SubmitEvent): void {
    event.preventDefault();
    void call(injectFault(name, fault), () => {
      form = null;
      document.getElementById(`${id}-inject`)?.focus();
      onInjected();
      return null;
    });
  }

  function toggle(wanted: NonNullable<typeof form>): void {
    form = form === wanted ? null : wanted;
    result = null;
  }

  function toggleFaultForm(): void {
    if (canInject) toggle('fault');
    else
      result = {
        text: 'Faults can only be injected in a lab. Run `cluster up` to start one.',
        isBad: true,
      };
  }

  const focusFirst = (element: HTMLElement) =>
    element.querySelector<HTMLElement>('.input')?.focus();
</script>

<span>Call on {resource.OwnerNode}</span>
{#each ['LooksAlive', 'IsAlive'] as const as entryPoint (entryPoint)}
  <button
    type="button"
    class="btn"
    title={callHealthCheck(name, entryPoint).hint}
    data-testid="call-{entryPoint}"
    onclick={() => checkHealth(entryPoint)}
  >
    {entryPoint}
  </button>
{/each}
<button
  type="button"
  class="btn"
  aria-expanded={form === 'control'}
  data-testid="call-control"
  onclick={() => toggle('control')}
>
  ResourceControl…
</button>
<ActionButton
  action={resource.State === 'Online' ? offlineResource(name) : onlineResource(name)}
  testid="call-online-offline"
/>
{#if resource.State === 'Online'}<WhatIfButton action={offlineResource(name)} />{/if}
{#if resource.State !== 'Offline' && resource.State !== 'Failed'}
  <ActionButton action={terminateResource(name)} testid="call-Terminate" />
  <WhatIfButton action={terminateResource(name)} />
{/if}
<button
  id="{id}-inject"
  type="button"
  class="btn danger"
  aria-expanded={form === 'fault'}
  data-testid="inject-open"
  onclick={toggleFaultForm}
>
  <Icon name="bolt" size={12} />Inject a fault…
</button>
{#if form === 'control'}
  <form class="panel padded prose" onsubmit={sendControl} {@attach focusFirst}>
    <label>
      Send the control code
      <input
        class="input"
        list="{id}-codes"
        required
        pattern={'0[xX][0-9a-fA-F]{1,8}|[0-9]{1,10}'}
        title="Enter a decimal or hexadecimal (0x…) number"
        bind:value={codeText}
      />
    </label>
    <datalist id="{id}-codes">
      {#each Object.entries(CONTROL_CODES) as [value, label] (value)}<option {value}>
          {label}
        </option>{/each}
    </datalist>
    with no input data. <button class="btn" data-testid="control-send">Send</button>
  </form>
{:else if form === 'fault'}
  <form class="panel padded prose" onsubmit={inject} {@attach focusFirst}>
    Make
    <select class="input" aria-label="Entry point" bind:value={draft.entryPoint}>
      {#each ENTRY_POINTS as entryPoint (entryPoint)}<option>{entryPoint}</option>{/each}
    </select>
    on
    <select class="input" aria-label="Node" bind:value={draft.node}>
      <option value="">every node</option>
      {#each cluster.nodes as { Name } (Name)}<option>{Name}</option>{/each}
    </select>
    <select class="input" aria-label="Fault" bind:value={draft.kind}>
      {#each Object.entries(FAULTS) as [value, text] (value)}<option {value}>{text}</option>{/each}
    </select>
    {#if draft.kind === 'Fail'}
      <label>
        with the Win32 code <input
          class="input"
          type="number"
          min="1"
          required
          bind:value={draft.code}
        />
      </label>,
    {:else if draft.kind === 'Delay'}
      <label>
        by <input class="input" type="number" min="0" required bind:value={draft.delayMs} /> ms
      </label>,
    {/if}
    <select class="input" aria-label="How often" bind:value={draft.isOnce}>
      <option value={true}>once</option><option value={false}>until the fault is removed</option>
    </select>
    <div class="page-actions">
      <code>{injectFault(name, fault).command}</code><span class="push-right"></span>
      <button class="btn danger" data-testid="inject"><Icon name="bolt" size={12} />Inject</button>
    </div>
  </form>
{/if}
<output class={{ 'error-text': result?.isBad }} data-testid="call-result">{result?.text}</output>

<style>
  form {
    order: 1;
    flex-basis: 100%;
  }
  output {
    order: 2;
    font-size: 0.8125rem;
    font-weight: 500;
  }
  [type='number'] {
    width: 5.5rem;
  }
  span {
    color: var(--soft);
    font-size: 0.8125rem;
  }
</style>
