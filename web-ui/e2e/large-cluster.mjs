/**
 * Load test: 64 nodes, 1,000 groups and 100 events a second from a mock server, while a rack is cut
 * off. Exits with 1 if the page throws or shows a wrong state; prints its frame rate and heap size
 * for the benchmark.
 */
import { setTimeout as sleep } from 'node:timers/promises';
import { browserPath, openPage, savePicture } from './browser.mjs';
import { servePage } from './static-server.mjs';

const [NODES, GROUPS, EVENTS] = [64, 1000, 100];
const SECONDS = 12;
/** The limits of the service's stream: five histories, and one megabyte of them, a second. */
const [HISTORY_INTERVAL_MS, HISTORY_BYTES_PER_MS] = [200, 1000];
const NODE_REMOVED_EVENT = 1135;
/** Upper bound for processing all events; only a hung page reaches it. */
const CATCH_UP_LIMIT_MS = 300_000;

const node = (i) => `n${1 + (i % NODES)}`;
const isCut = (i) => i % NODES >= 40 && i % NODES < 48;
let applied = 1;
let isDown = false;
let clusterName = 'Hall C';
const links = Array.from({ length: NODES }, (_, to) =>
  Array.from({ length: to }, (_, from) => ({ from, to })),
).flat();
const owners = Array.from({ length: GROUPS }, (_, i) => node(i));

function snapshot() {
  const nodes = Array.from({ length: NODES }, (_, i) => i);
  return {
    Cluster: {
      Name: clusterName,
      AnsweredBy: 'n1',
      Quorate: true,
      Applied: applied,
      Time: new Date().toISOString(),
      DetectionMs: 1000,
    },
    Nodes: nodes.map((i) => ({
      Name: node(i),
      Id: String(i + 1),
      State: isDown && isCut(i) ? 'Down' : 'Up',
    })),
    Groups: owners.map((owner, i) => ({
      Name: `SQL ${i}`,
      Id: `g${i}`,
      State: 'Online',
      OwnerNode: owner,
      Resources: [`Database ${i}`],
      PersistentState: 1,
      Core: false,
    })),
    Resources: owners.map((_, i) => ({
      Name: `Database ${i}`,
      Id: `r${i}`,
      State: 'Online',
      OwnerGroup: `SQL ${i}`,
      ResourceType: 'Generic Application',
    })),
    Quorum: {
      QuorumType: 'NodeMajority',
      Voters: nodes.map((i) => ({ Node: node(i), Vote: 1, Up: !isDown || !isCut(i) })),
      Votes: NODES,
      Needed: 33,
      Present: isDown ? NODES - 8 : NODES,
      Quorate: true,
      Explanation: [],
    },
    Lab: {
      Nodes: nodes.map((i) => ({ Name: node(i), Process: 'running' })),
      Faults: {
        Links: links
          .filter(({ from, to }) => isDown && isCut(from) !== isCut(to))
          .map(({ from, to }) => [node(from), node(to)]),
      },
    },
  };
}
const notice = (subject, change, text) => ({
  Id: `${++applied}.0`,
  Time: new Date().toISOString(),
  Level: 'Information',
  Component: 'RCM',
  EventId: null,
  Text: text,
  Subject: subject,
  Why: [],
  Node: null,
  Step: null,
  Change: change,
});

/**
 * The history that a service would tell of these events. Incident 1 is the restarts, incident 2 the
 * rack.
 */
const startedAt = Date.now() - 60_000;
const firstSpan = (fields) => [{ From: startedAt, ...fields }];
const nodeLanes = Array.from({ length: NODES }, (_, i) => ({
  Name: node(i),
  Spans: firstSpan({ State: 'Up' }),
}));
const roleLanes = owners.map((Node, i) => ({
  Name: `SQL ${i}`,
  Id: `g${i}`,
  Spans: firstSpan({ State: 'Online', Node, AlsoOn: [] }),
  Outages: [],
}));
const incidents = [];
const headlines = firstSpan({ Severity: 'Healthy', Title: 'Healthy', Text: [] });
function beginIncident(Kind, Title) {
  const From = Date.now();
  const Steps = [
    { At: From, Phase: 'Cause', Label: Title, Text: [{ Text: Title }], Reasons: [], Why: [] },
  ];
  incidents.push({
    Number: incidents.length + 1,
    From,
    To: null,
    Kind,
    Title,
    Summary: '',
    Nodes: [],
    Roles: [],
    Steps,
  });
  headlines.push({ From, Severity: 'Alarm', Title, Text: [] });
}
function changeRole(i, State, Incident) {
  const [{ Spans, Outages }, now] = [roleLanes[i], Date.now()];
  if (State === 'Online') Object.assign(Outages.at(-1), { To: now, ToNode: owners[i] });
  else
    Outages.push({
      From: now,
      To: null,
      IsExact: true,
      FromNode: owners[i],
      ToNode: null,
      Incident,
    });
  Spans.push({ From: now, State, Node: owners[i], AlsoOn: [] });
}
function history() {
  const To = Date.now();
  const close = (spans) => spans.map((span, i) => ({ ...span, To: spans[i + 1]?.From ?? To }));
  const Present = nodeLanes.filter((lane) => lane.Spans.length === 1).map((lane) => lane.Name);
  return {
    From: startedAt,
    To,
    Nodes: nodeLanes.map((lane) => ({ ...lane, Spans: close(lane.Spans) })),
    Roles: roleLanes.map((lane) => ({ ...lane, Spans: close(lane.Spans) })),
    Quorum: close(
      firstSpan({
        State: 'Kept',
        Votes: NODES,
        Needed: 33,
        Voters: nodeLanes.map(({ Name }) => Name),
        Present,
      }),
    ),
    Witness: [],
    Cuts: [],
    Incidents: incidents,
    Headlines: headlines,
    NotAnswering: [],
  };
}

const streams = new Set();
const broadcast = (kind, value) =>
  streams.forEach((stream) => stream.write(`event: ${kind}\ndata: ${JSON.stringify(value)}\n\n`));
let historyDueAt = 0;
function broadcastHistory() {
  const value = history();
  historyDueAt =
    Date.now() + Math.max(HISTORY_INTERVAL_MS, JSON.stringify(value).length / HISTORY_BYTES_PER_MS);
  broadcast('history', value);
}
const { server, url } = await servePage('/', (request, response) => {
  const path = new URL(request.url, 'http://here').pathname;
  if (path === '/api/v1/stream') {
    response.writeHead(200, { 'content-type': 'text/event-stream' });
    streams.add(response);
    response.write(`event: snapshot\ndata: ${JSON.stringify(snapshot())}\n\n`);
    broadcastHistory();
    return true;
  }
  if (path.startsWith('/api/')) {
    const answers = {
      '/events': () => [],
      '/cluster': () => snapshot().Cluster,
      '/history': history,
    };
    const answer = answers[path.slice('/api/v1'.length)];
    response.writeHead(answer === undefined ? 404 : 200, { 'content-type': 'application/json' });
    return response.end(JSON.stringify(answer?.() ?? {}));
  }
  return false;
});

const executable = browserPath();
if (executable === null) {
  console.error('No Chromium was found. Set CHROMIUM to its path.');
  process.exit(2);
}
const { browser, page, problems } = await openPage(url, executable);
await page.locator('[data-testid="board"]').waitFor();

let counter = 0;
const restarting = [...owners.keys()].filter((i) => !isCut(i));
beginIncident('Failed', 'Databases failed');
const events = setInterval(() => {
  for (let i = 0; i < EVENTS / 10; i++) {
    // Each resource goes to OnlinePending and back to Online.
    const index = restarting[(counter++ >> 1) % restarting.length];
    const [from, to] =
      counter % 2 === 1 ? ['Online', 'OnlinePending'] : ['OnlinePending', 'Online'];
    changeRole(index, to === 'Online' ? 'Online' : 'Starting', 1);
    broadcast(
      'notice',
      notice(
        { Kind: 'Resource', Name: `Database ${index}` },
        { What: 'State', From: from, To: to },
        `TransitionToState(Database ${index})`,
      ),
    );
  }
  broadcast('snapshot', snapshot());
  if (Date.now() >= historyDueAt) broadcastHistory();
}, 100);
/** A rack is cut off; its groups come back elsewhere one after the other. */
const failedOver = (async () => {
  await sleep(3000);
  isDown = true;
  beginIncident('Cut', 'A rack was cut off');
  for (let i = 40; i < 48; i++) nodeLanes[i].Spans.push({ From: Date.now(), State: 'NoQuorum' });
  for (const i of [...owners.keys()].filter(isCut)) changeRole(i, 'Unavailable', 2);
  for (let i = 40; i < 48; i++)
    broadcast('notice', {
      ...notice(
        { Kind: 'Node', Name: node(i) },
        { What: 'Member', From: null, To: 'Down' },
        `${node(i)} was removed`,
      ),
      EventId: NODE_REMOVED_EVENT,
    });
  for (const i of [...owners.keys()].filter(isCut)) {
    await sleep(25);
    const to = node((i * 7) % 40);
    broadcast(
      'notice',
      notice(
        { Kind: 'Group', Name: `SQL ${i}` },
        { What: 'Owner', From: owners[i], To: to },
        `SQL ${i} moved`,
      ),
    );
    owners[i] = to;
    changeRole(i, 'Online', 2);
  }
})();

const framesPerSecond = await page.evaluate(
  (ms) =>
    new Promise((resolve) => {
      let count = 0;
      const start = performance.now();
      const frame = () =>
        performance.now() - start > ms
          ? resolve((count * 1000) / (performance.now() - start))
          : (count++, requestAnimationFrame(frame));
      requestAnimationFrame(frame);
    }),
  SECONDS * 1000,
);
// On a busy machine the page lags behind the stream, so check it only once it has reached the last
// event.
clearInterval(events);
await failedOver;
broadcastHistory();
clusterName = 'Hall C, at the end';
broadcast('snapshot', snapshot());
await page.getByText(clusterName).first().waitFor({ timeout: CATCH_UP_LIMIT_MS });
const session = await page.context().newCDPSession(page);
await session.send('HeapProfiler.collectGarbage');
const heap = (await session.send('Runtime.getHeapUsage')).usedSize / 1e6;
const moved = (await page.locator('[data-testid="summary-moved"]').innerText()).replace(
  /\s+/g,
  ' ',
);
if (!moved.startsWith(`${GROUPS - restarting.length} from n41 to n48 Online`))
  problems.push(`the board shows "${moved}"`);
await savePicture(page, 'many');
await browser.close();
server.closeAllConnections();
server.close();
console.log(`measured frames-per-s ${framesPerSecond}\nmeasured heap-mb ${heap}`);
if (problems.length > 0) console.log([...new Set(problems)].join(' | '));
process.exitCode = problems.length === 0 ? 0 : 1;
