/**
 * Checks of the board's time axis: lanes, the steps of an incident, the client's row, going back in
 * time, and two branches of a simulation. They judge shapes and words, never how long the cluster
 * took.
 */
import {
  accessibilityErrors,
  check,
  eventually,
  expectText,
  expectToFit,
  savePicture,
  textOf,
} from './browser.mjs';

/** A row's lane as a screen reader gets it: `Web: n1, then down 1.2 s, then n2`. */
export const laneOf = (row) => row.locator('.lane[role="img"]').first().getAttribute('aria-label');

/**
 * The board shows one incident that is over: it has most of the axis, at one scale, and no label
 * overprints another.
 */
export async function checkAxis(page) {
  const { axis, gaps, lines, labels, numbers, sentences } = await page.evaluate(() => {
    const all = (selector) => [...document.querySelectorAll(selector)];
    const box = (element) => element.getBoundingClientRect().toJSON();
    return {
      axis: box(document.querySelector('.marker-overlay')),
      gaps: all('[data-testid^="group-"] .gap.past').map((gap) => ({
        ...box(gap),
        ms: Number(gap.dataset.ms),
      })),
      lines: all('.marker-overlay .mark').map((line) => ({
        ...box(line),
        at: Number(line.dataset.at),
      })),
      labels: all('[data-testid="axis-mark"], [data-testid="axis-label"]').map(box),
      numbers: all('[data-testid="axis-mark"] .step-number').map((number) => number.textContent),
      sentences: all('[data-testid="incident-step"] .step-number').map(
        (number) => number.textContent,
      ),
    };
  });
  check(
    numbers.length > 1 && `${numbers}` === `${sentences}`,
    `the axis has ${numbers}, the text ${sentences}`,
  );
  const pixelsPerMs = (lines.at(-1).left - lines[0].left) / (lines.at(-1).at - lines[0].at);
  const drawn = gaps.filter(
    (gap) => gap.left >= lines[0].left - 1 && gap.right < axis.right - 1 && gap.width > 4,
  );
  check(drawn.length > 0, 'no outage is drawn');
  for (const gap of drawn)
    check(
      Math.abs(gap.width - gap.ms * pixelsPerMs) < 3 + 0.01 * gap.width,
      `${gap.ms} ms take ${gap.width} px, at ${pixelsPerMs} px/ms`,
    );
  const share =
    (Math.max(lines.at(-1).left, ...drawn.map((gap) => gap.right)) - lines[0].left) / axis.width;
  check(share > 0.4, `the incident has ${share} of the axis`);
  labels.sort((a, b) => a.left - b.left);
  check(
    labels.every((label, i) => i === 0 || label.left >= labels[i - 1].right - 1),
    `labels overprint: ${JSON.stringify(labels.map(({ left, right }) => [left, right]))}`,
  );
}

/** axe in light and dark, and no sideways scrolling from a phone to 4k. */
export async function checkLooks(page, pictureName) {
  const original = page.viewportSize();
  try {
    for (const [name, colorScheme, size] of [
      ['dark', 'dark', original],
      ['narrow', 'light', { width: 390, height: 1800 }],
      ['4k', 'light', { width: 3840, height: 2160 }],
    ]) {
      await page.emulateMedia({ colorScheme });
      await page.setViewportSize(size);
      await expectToFit(page);
      await savePicture(page, `${pictureName}-${name}`);
      const errors = name === '4k' ? [] : await accessibilityErrors(page);
      check(errors.length === 0, `${name}: ${errors.slice(0, 3).join(' | ')}`);
    }
  } finally {
    await page.emulateMedia({ colorScheme: 'light' });
    await page.setViewportSize(original);
  }
}

export function createTimelineChecks({ page, steps, byTestId, press, screenshot }) {
  const expect = (id, pattern) => expectText(byTestId(id), pattern);
  const go = (address) => page.evaluate((address) => (location.hash = address), address);
  const ownerOf = (role) => byTestId(`token-${role}`).getAttribute('data-node');

  /**
   * Opens the latest incident whose title matches. On a busy machine it need not be the latest of
   * all.
   */
  async function openIncident(title) {
    const { Number: number } = await eventually(`there is an incident ${title}`, async () => {
      const { Incidents } = await page.evaluate(async () =>
        (await fetch('/api/v1/history')).json(),
      );
      return Incidents.findLast((incident) => title.test(incident.Title) && incident.To !== null);
    });
    await go(`#/incidents/${number}`);
    await page.locator(`[data-testid="what-happened"][data-number="${number}"]`).waitFor();
    return number;
  }
  /** A step that ends on the board's own address, at the present. */
  const step = (name, run) =>
    steps.step(name, () =>
      run().finally(async () => {
        if ((await byTestId('back-to-now').count()) > 0) await byTestId('back-to-now').click();
        await go('#/');
      }),
    );

  return {
    openIncident,

    /** Call after the node `killed`, which owned the client's role, was killed. */
    async failover(killed, role) {
      const title = new RegExp(`^${killed} was killed`);

      await step('an incident is a few numbered sentences, and owns the axis', async () => {
        await openIncident(title);
        await expect(
          'incident-step',
          new RegExp(`${killed} was killed.*removed.* moved to n\\d.*online again`),
        );
        check(
          !/TransitionToState|MoveType/.test(await textOf(byTestId('what-happened'))),
          'it is a log dump',
        );
        await checkAxis(page);
        await checkLooks(page, 'failover');
      });

      await step('a decision opens its reasons by keyboard, and the log its lines', async () => {
        await openIncident(title);
        const decision = byTestId('incident-step').filter({ hasText: / moved to / });
        await decision.first().locator('summary').press('Enter');
        await expectText(decision, /n\d was chosen because/);
        await byTestId('raw-log').click();
        await expect('events', new RegExp(`move of group '${role}'`));
        const removal = page.locator('[data-testid="event"][data-event="1135"]').first();
        await removal.getByTestId('why').click();
        await expectText(removal, /was removed.*no heartbeat/);
      });

      await step('votes and witness have lanes beside nodes and roles', async () => {
        await byTestId('range-all').click();
        await eventually('the witness has an owner that runs', async () => {
          const owner = /n\d$/.exec(await laneOf(byTestId('witness-row')))?.[0];
          return owner !== undefined && owner !== killed;
        });
        const lane = await laneOf(byTestId('votes-row'));
        check(
          /3 of 3 votes, 2 needed, (?!none).*2 of 3 votes, 2 needed, none to spare/.test(lane),
          `the votes lane is "${lane}"`,
        );
        await screenshot('all');
      });

      await step(
        'the keyboard goes back in time step by step, and a reload keeps the incident',
        async () => {
          const number = await openIncident(title);
          await byTestId('axis-mark').first().press('Enter');
          await expect('headline', new RegExp(`${killed} is down`));
          await expect(`token-${role}`, /Unavailable/);
          check(
            !/No roles are down/.test(await textOf(byTestId('headline'))),
            'the outage has begun, and everything runs',
          );
          await screenshot('rewound');
          await byTestId('time-slider').press('ArrowLeft');
          await expect(`token-${role}`, /Online/);
          check((await ownerOf(role)) === killed, `before the kill ${role} is not on ${killed}`);
          await page.reload();
          await page.locator(`[data-testid="what-happened"][data-number="${number}"]`).waitFor();
          await eventually('the present is shown', async () => (await ownerOf(role)) !== killed);
        },
      );

      await step("the client's requests fail and come back, and nothing is lost", async () => {
        await openIncident(title);
        await byTestId('client-failures').waitFor({ state: 'attached' });
        for (const node of [killed, await ownerOf(role)])
          await byTestId('client-row')
            .locator(`[data-node="${node}"]`)
            .waitFor({ state: 'attached' });
        const before = await textOf(byTestId('client-acknowledged'));
        await eventually(
          'it goes on',
          async () => (await textOf(byTestId('client-acknowledged'))) !== before,
        );
        await expect('client', / 0 lost 0 duplicated/);
        await byTestId('client-row').getByRole('link').click();
        await byTestId('client-outage').first().waitFor();
        await screenshot('client');
      });

      await step('an entry that the client finds lost takes the headline', async () => {
        await page.route('**/lab/client?*', async (route) =>
          route.fulfill({
            json: { ...(await (await route.fetch()).json()), Lost: 2, Duplicated: 1 },
          }),
        );
        try {
          await expect(
            'headline',
            new RegExp(`^${role} lost 2 acknowledged entries and stored 1 entry twice`),
          );
          await expect('client', / 2 lost 1 duplicated/);
          check(
            !/lost no data/.test(await textOf(byTestId('subline'))),
            'it also says that nothing was lost',
          );
        } finally {
          await page.unrouteAll({ behavior: 'wait' });
        }
        await expect('client', / 0 lost 0 duplicated/);
      });

      await step(
        'an opened role has a lane for each resource, and offers no move to a dead node',
        async () => {
          await openIncident(title);
          await byTestId(`expand-${role}`).click();
          for (const resource of ['Disk', 'IP', 'Server'].map((name) =>
            byTestId(`resource-${role} ${name}`),
          ))
            await eventually('the resource has moved', async () =>
              new RegExp(`${killed}, then unavailable.*then n\\d$`).test(await laneOf(resource)),
            );
          await byTestId('dependency-graph').waitFor();
          const move = byTestId('panel').getByRole('button', { name: `Move to ${killed}` });
          check(
            (await move.getAttribute('aria-disabled')) === 'true',
            `a move to ${killed} is offered`,
          );
          await screenshot('opened');
        },
      );
    },

    /** Call in a simulation in which `first` has died. */
    async forks(first, second) {
      await steps.step(
        'forking a simulation keeps the old timeline as a branch on the same axis',
        async () => {
          await byTestId('axis-mark').first().click();
          await expect(`node-${first}`, /Not responding/);
          await press(`kill-${second}`);
          await eventually(
            'the old branch has a button',
            async () => (await byTestId('branch').count()) === 1,
          );
          await eventually(
            'the old branch is selected for comparison',
            async () => (await byTestId('branch').getAttribute('aria-pressed')) === 'true',
          );
          await eventually(
            'the old branch has lanes',
            async () => (await page.locator('.lane.other').count()) > 0,
          );
          await screenshot('branches');
          const errors = await accessibilityErrors(page);
          check(errors.length === 0, errors.slice(0, 3).join(' | '));
          await byTestId('branch').click();
          await eventually(
            'the old branch is hidden',
            async () => (await page.locator('.lane.other').count()) === 0,
          );
          await byTestId('branch').click();
          await byTestId('branch-switch').click();
          await eventually(
            `the simulation has switched to the old branch, in which ${second} runs`,
            async () =>
              (await byTestId(`node-${second}`).getAttribute('data-process')) === 'running' &&
              new RegExp(`${second} dies`).test(await byTestId('branch').innerText()),
          );
        },
      );
    },
  };
}
