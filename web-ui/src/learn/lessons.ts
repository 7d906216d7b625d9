/**
 * The lessons, in order. The dashboard shows them, and `docs/guides/lessons.md` is generated from
 * them. After a change, run `npx vitest run -u tests/lessons.test.ts`, which also tries every
 * answer and task in the simulator.
 */
import type { Lesson, TaskAction } from './lesson';

const action = (target: string | null, label: string, ...lines: string[]): TaskAction => ({
  target,
  label,
  lines,
});
const crash = (node: string) => action(node, `Crash ${node}`, `kill ${node}`);
const shutDown = (node: string) => action(node, `Shut ${node} down cleanly`, `stop ${node}`);
const start = (node: string) => action(node, `Start ${node}`, `start ${node}`);
const moveWeb = (node: string) => action(node, `Move Web to ${node}`, `move Web to ${node}`);
const handDiskTo = (node: string) =>
  action('witness', `Move the disk to ${node}`, `move "Cluster Group" to ${node}`);
const cutPath = (node: string, device: string) =>
  action(node, `Cut ${node} off from the ${device}`, `cut storage of ${node}`);
const setThreshold = (count: number) =>
  action(
    'link',
    `Set the threshold to ${count} missed heartbeats`,
    `set SameSubnetThreshold ${count}`,
  );

const withoutWitness: Lesson = {
  title: 'Two nodes without a witness',
  summary:
    'Learn what a cluster is, why its nodes vote, and what happens when one of two nodes crashes.',
  scenario: 'quorum/two-nodes-without-witness',
  sides: [['n1'], ['n2']],
  witness: null,
  introduction: [
    'A **cluster** is a set of computers that work together to keep a service running even if one computer fails. Each computer is called a **node**. The service is called a **role**. Here, the Web role runs on node n1.',
    'A role must never run on two nodes at once, because both nodes would write to the same data. To enforce this rule, the cluster gives its nodes **votes**. A set of connected nodes may run roles only while those nodes together have more than half of the votes. This majority is called **quorum**.',
    'If each node had a vote, a majority would require both nodes, and the cluster would stop when either node failed. This cluster therefore uses only one vote, which belongs to n2.',
  ],
  question: 'n2, which runs no role, crashes. What happens to Web?',
  announced: { n2: 'about to crash' },
  steps: ['kill n2', 'after 2500ms'],
  answers: [
    {
      text: 'Nothing. Web runs on n1, and n1 is healthy.',
      conditions: ['outage of Web 0ms'],
      isCorrect: false,
      reply:
        'n1 is healthy, but that is not enough. It needs quorum, and the only vote went down with n2.',
    },
    {
      text: 'n1 stops Web, and it stays stopped.',
      conditions: ['n1 runs nothing', 'quorum lost at n1'],
      isCorrect: true,
      reply: 'n1 cannot reach the only vote, so it stops Web after one second.',
    },
    {
      text: 'Web stops briefly while the vote moves to n1.',
      conditions: ['votes n1', 'n1 runs App'],
      isCorrect: false,
      reply:
        'Moving a vote requires quorum. Without this rule, any node that was disconnected from the cluster could give itself a vote.',
    },
  ],
  reason: [
    'n1 detects only that n2 has stopped responding. Either n2 has crashed or the cable is broken. If the cable is broken, n2 still has quorum and is about to start Web. n1 **cannot tell these cases apart**, so it must stop Web.',
    'If n1 had crashed instead, n2 would have started Web. This is called a **failover**. The cluster survives the loss of n1, but not the loss of n2.',
  ],
  task: {
    title: 'switch off n2 and keep Web running',
    text: 'n2 needs repairs. Take it out of service without interrupting Web.',
    hint: 'The vote can move only while n2 is still running.',
    before: [],
    actions: [
      crash('n2'),
      shutDown('n2'),
      moveWeb('n2'),
      action(null, 'Give both nodes a vote', 'dynamic quorum off'),
      action('n1', 'Give the vote to n1', 'set LowerQuorumPriorityNodeID 2'),
    ],
    after: [
      { text: 'n2 is out of the cluster', conditions: ['quorum lost at n2'] },
      { text: 'Web never stops', conditions: ['outage of Web 0ms', 'n1 runs App'] },
    ],
    finish: null,
    solution: ['Shut n2 down cleanly'],
    explanation:
      'The vote moved to n1 while n2 was still running. A node hands over its vote automatically during a clean shutdown. A node that crashes cannot hand over its vote, so a two-node cluster needs an additional voter to survive a crash of either node.',
  },
};

const withDisk: Lesson = {
  title: 'Two nodes with a disk',
  summary: 'Two nodes and a shared disk have one vote each. The node that holds the disk crashes.',
  scenario: 'quorum/two-nodes-with-disk',
  sides: [['n1'], ['n2']],
  witness: 'disk',
  introduction: [
    'A third node would provide a third vote, but another computer is expensive. This cluster gives the third vote to a shared disk instead. The disk is called a **witness**. There are now three votes, and **quorum requires two of them**.',
    'Only one node at a time can hold the disk, and that node gets the witness vote. To hold the disk, a node places a **reservation** on it and renews the reservation several times a second. Here n1 holds the disk and runs Web.',
  ],
  question: 'n1 crashes. What does n2 do?',
  announced: { n1: 'about to crash' },
  steps: ['kill n1', 'after 2500ms'],
  answers: [
    {
      text: 'n2 takes over the disk and then starts Web.',
      conditions: ['step Won at n2', 'witness on n2', 'n2 runs App'],
      isCorrect: true,
      reply: 'With the disk, n2 has two of the three votes and can start Web.',
    },
    {
      text: 'n2 loses quorum, because n1 held two of the three votes.',
      conditions: ['quorum lost at n2'],
      isCorrect: false,
      reply:
        'The disk is still working. Another node can take over the disk and gain the witness vote.',
    },
    {
      text: 'n2 starts Web without taking over the disk.',
      conditions: ['n2 runs App', 'no step Won at n2'],
      isCorrect: false,
      reply: 'Without the disk, n2 has only one of the three votes and cannot start any role.',
    },
  ],
  reason: [
    'n2 gets no response over the network, but it can now use the disk to check on n1. It **challenges** the reservation and waits for more than two renewal intervals. A running node would defend the disk in that time. n1 does not defend it, so n2 takes the disk.',
    'This contest is called **arbitration**. Only one node can win, so only one node can have quorum.',
  ],
  task: {
    title: 'get n1 declared down without a crash',
    text: 'Make n2 take over as if n1 had crashed. Then bring n1 back and watch what happens to Web.',
    hint: 'To the other nodes, a hung computer looks the same as a crashed one.',
    before: [],
    actions: [
      shutDown('n1'),
      start('n1'),
      action('n1', 'Freeze n1', 'freeze n1'),
      action('n1', 'Thaw n1', 'thaw n1'),
      moveWeb('n2'),
      handDiskTo('n2'),
    ],
    after: [
      { text: 'n1 was declared down', conditions: ['event 1135 at n2'] },
      { text: 'n1 is back', conditions: ['n1 Up', 'quorum kept at n1'] },
      { text: 'Web runs on n2 only', conditions: ['n2 runs App', 'not n1 runs App'] },
    ],
    finish: null,
    solution: ['Freeze n1', 'Thaw n1'],
    explanation:
      'While n1 was frozen, it could not renew its reservation, so n2 took over the disk. A node that loses quorum must stop its roles within a fixed time. n2 waited for that time to pass before it started Web. When n1 resumed, it discovered that it had lost the disk and rejoined the cluster as an ordinary member.',
  },
};

const withShare: Lesson = {
  title: 'Two nodes with a share',
  summary: 'Both nodes keep running, but they lose contact with each other.',
  scenario: 'quorum/two-nodes-with-share',
  sides: [['n1'], ['n2']],
  witness: 'share',
  introduction: [
    'The witness can also be a **file share**: a folder on some other computer. Like a disk witness, the share is held by one node at a time. Quorum requires two of the three votes. In this lesson, n1 holds the share and Web runs on n2.',
    'This time nothing crashes. The link between the nodes is cut, and **both nodes can still reach the share**.',
  ],
  question: 'Neither node can reach the other. Which one keeps quorum?',
  announced: { link: 'about to be cut' },
  steps: ['cut n1 n2', 'after 2500ms'],
  answers: [
    {
      text: 'Both. Each node can reach the share, so each has two votes.',
      conditions: ['quorum kept at n1', 'quorum kept at n2'],
      isCorrect: false,
      reply:
        'The witness vote counts only for the node that holds the share. If the vote counted for both nodes, Web would run on both.',
    },
    {
      text: 'n2. It runs Web, so it gets the share.',
      conditions: ['quorum kept at n2', 'witness on n2'],
      isCorrect: false,
      reply:
        'Running a role gives a node no advantage in arbitration. When n2 tries to take over the share, n1 defends its reservation and keeps the share.',
    },
    {
      text: 'n1. It keeps the share, and takes Web over.',
      conditions: ['witness on n1', 'n1 runs App', 'quorum lost at n2', 'n2 runs nothing'],
      isCorrect: true,
      reply: 'n2 stops Web, and n1 starts it a moment later.',
    },
  ],
  reason: [
    'A node that defends its reservation **always keeps the witness**. As a result, n1 has two votes and n2 has only one. Because the link is cut, n1 cannot ask n2 to stop Web. Instead, n1 waits long enough to be sure that n2 has stopped the role. This is called **fencing**.',
    'A share differs from a disk in one important way. A disk stores a full copy of the cluster database. A share records only **which version of the database is the latest**.',
  ],
  task: {
    title: 'find the weakness of a share',
    text: 'Create a situation in which n2 wins the arbitration for the share but still cannot form a cluster.',
    hint: 'Make n2 miss a change to the cluster database. Then crash n1.',
    before: [],
    actions: [
      crash('n1'),
      shutDown('n1'),
      action('link', 'Cut the link', 'cut n1 n2'),
      action('link', 'Repair the link', 'restore n1 n2'),
      cutPath('n2', 'share'),
    ],
    after: [
      'after 2s',
      { text: 'n2 has won the share', conditions: ['step Won at n2'] },
      { text: 'n2 detects that its database is out of date', conditions: ['event 1561 at n2'] },
      { text: 'no node has quorum', conditions: ['quorum lost at n1', 'quorum lost at n2'] },
    ],
    finish: null,
    solution: ['Cut the link', 'Crash n1'],
    explanation:
      'While n2 was disconnected, n1 took over Web and recorded that change in the cluster database. When n2 reads the share, it finds that its own copy of the database is out of date. n2 cannot retrieve the missing changes, because a share does not store a copy of the database. If n2 continued with its old database, those changes would be lost. This problem is known as a **partition in time**. To avoid it, n2 waits for n1.',
  },
};

const splitInHalf: Lesson = {
  title: 'Four nodes split in half',
  summary: 'A network failure splits four healthy nodes into two pairs.',
  scenario: 'quorum/four-nodes-split-in-half',
  sides: [
    ['n1', 'n2'],
    ['n3', 'n4'],
  ],
  witness: 'disk',
  introduction: [
    'The four nodes and the disk have one vote each, and **quorum requires three votes**. The nodes are in two rooms. Web runs on n3, and a second role, Mail, runs on n1.',
    'The link between the rooms is cut, causing a network **partition**. Every node is healthy and can still reach the disk.',
  ],
  question: 'Where does Web run two seconds later?',
  announced: { link: 'about to be cut' },
  steps: ['partition n1 n2 | n3 n4', 'after 2s'],
  answers: [
    {
      text: 'Web stays on n3, because n3 is healthy and can reach n4.',
      conditions: ['n3 runs App'],
      isCorrect: false,
      reply:
        'n3 and n4 have only two of the five votes. They challenge for the disk, but n1 defends it.',
    },
    {
      text: 'Web moves to the half of the cluster that contains n1 and n2.',
      conditions: ['n2 runs App', 'n3 runs nothing', 'witness on n1'],
      isCorrect: true,
      reply: 'n1 holds the disk, so the left half has three votes.',
    },
    {
      text: 'Nowhere. Neither half has a majority.',
      conditions: ['quorum lost at n1', 'quorum lost at n3'],
      isCorrect: false,
      reply:
        'Two nodes alone are not a majority, but the disk also has a vote. With five votes, there cannot be a tie.',
    },
  ],
  reason: [
    'Each pair of nodes detects that the other pair has stopped responding. If both pairs kept running, Web would run on two nodes at once. This situation is called **split brain**. The disk breaks the tie because **only one node can hold it**.',
    'Rewind the timeline to see that n3 stops Web before n2 starts it. After the partition, the cluster removes the votes of n3 and n4. The next lesson explains why.',
  ],
  task: {
    title: 'let the right half win',
    text: 'Prepare the cluster so that n3 and n4 keep quorum when the link is cut.',
    hint: 'Check which node holds the disk when the link is cut.',
    before: [],
    actions: [
      crash('n1'),
      cutPath('n1', 'disk'),
      cutPath('n2', 'disk'),
      action('n4', 'Move Mail to n4', 'move Mail to n4'),
      handDiskTo('n2'),
      handDiskTo('n4'),
    ],
    after: [
      { text: 'no node crashes', conditions: ['no event 1135'] },
      'partition n1 n2 | n3 n4',
      'after 3s',
      { text: 'Web stays on n3', conditions: ['n3 runs App', 'outage of Web 0ms'] },
    ],
    finish: 'Now cut the link',
    solution: ['Move the disk to n4'],
    explanation:
      'The half of the cluster that holds the disk keeps quorum, regardless of where the roles run. One solution is to move the disk to n4. Another is to disconnect n1 and n2 from the disk.',
  },
};

const oneAfterAnother: Lesson = {
  title: 'One crash after another',
  summary: 'Three of the four nodes crash in quick succession.',
  scenario: 'quorum/last-man-standing',
  sides: [['n1', 'n2', 'n3', 'n4']],
  witness: null,
  introduction: [
    'This cluster has four nodes and no witness. To avoid a tie, the cluster keeps the number of votes odd by giving n1 no vote. There are three votes, and **quorum requires two of them**. Web runs on n4.',
    'n1, n2 and n3 crash in that order, two seconds apart.',
  ],
  question: 'When does Web stop?',
  announced: { n1: 'crashes first', n2: 'second', n3: 'third' },
  steps: ['kill n1', 'after 2s', 'kill n2', 'after 2s', 'kill n3', 'after 2s'],
  answers: [
    {
      text: 'Web never stops, because n4 keeps quorum even when it is the only node left.',
      conditions: ['outage of Web 0ms', 'quorum kept at n4', 'votes n4'],
      isCorrect: true,
      reply: 'By the time n3 crashes, n4 is the only node that has a vote.',
    },
    {
      text: 'Web stops at the second crash, because half of the nodes are down.',
      conditions: ['outage of Web above 2s'],
      isCorrect: false,
      reply:
        'Quorum is based on votes rather than nodes. Because n1 had no vote, n3 and n4 still have two of the three votes.',
    },
    {
      text: 'Web stops at the third crash, because n4 has only one of the three votes.',
      conditions: ['n4 runs nothing', 'outage of Web below 2s'],
      isCorrect: false,
      reply:
        'That would be true if the number of votes never changed. However, the cluster had time to adjust the votes between crashes.',
    },
  ],
  reason: [
    'When a voting node fails, the remaining nodes **remove the vote of the failed node**, provided that they still have quorum. Quorum is then calculated from the votes that are left. This is **dynamic quorum**. When only n3 and n4 remain, the cluster uses a single vote, as in the first lesson. The node with the higher ID keeps that vote.',
    'In this way, a cluster can shrink to a single node, known as the "last man standing". However, the cluster needs time to adjust the votes after each failure. If n2 and n3 had crashed together, the cluster would have lost quorum before it could adjust the votes.',
  ],
  task: {
    title: 'make n1 the last node running',
    text: 'Take n2, n3 and n4 out of service so that Web ends up on n1. At the start, n1 has no vote.',
    hint: 'When only two nodes are left, check which node has the vote. Remember from the first lesson how a node can hand over its vote.',
    before: [],
    actions: [
      crash('n4'),
      crash('n3'),
      action('n3', 'Crash n3 and n4 together', 'kill n3 n4'),
      crash('n2'),
      shutDown('n2'),
    ],
    after: [
      {
        text: 'the cluster is running without n2, n3 and n4',
        conditions: ['n4 Down', 'n3 Down', 'n2 Down'],
      },
      { text: 'Web runs on n1', conditions: ['n1 runs App'] },
    ],
    finish: null,
    solution: ['Crash n4', 'Crash n3', 'Shut n2 down cleanly'],
    explanation:
      'n1 gained a vote when the first node went down, and lost that vote when only n1 and n2 were left. n2 must shut down cleanly, because the only vote would be lost if n2 crashed.',
  },
};

const witnessLost: Lesson = {
  title: 'The witness is lost',
  summary: 'The witness disk fails, and then a node crashes.',
  scenario: 'quorum/witness-lost',
  sides: [['n1'], ['n2']],
  witness: 'disk',
  introduction: [
    'The two nodes and the disk have one vote each, and **quorum requires two votes**. Web runs on n1.',
    'First the disk fails, and both nodes lose access to it. Five seconds later, n1 crashes. In the first lesson, the cluster had no witness and could survive a crash of n1.',
  ],
  question: 'What happens to Web?',
  announced: { witness: 'fails first', n1: 'then crashes' },
  steps: ['cut storage of n1 n2', 'after 5s', 'kill n1', 'after 2500ms'],
  answers: [
    {
      text: 'Web stops as soon as the disk fails.',
      conditions: ['outage of Web above 5s'],
      isCorrect: false,
      reply:
        'The two nodes still have two of the three votes. A witness failure is easy to overlook because the roles keep running.',
    },
    {
      text: 'Web moves to n2. The cluster has had time to adjust the votes.',
      conditions: ['n2 runs App'],
      isCorrect: false,
      reply: 'A cluster with a witness never reduces the number of votes below three.',
    },
    {
      text: 'Web stops when n1 crashes, and no node restarts the role.',
      conditions: ['outage of Web below 3s', 'n2 runs nothing', 'quorum lost at n2'],
      isCorrect: true,
      reply:
        'n2 is left with one of the three votes, and cannot reach the disk to win a second vote.',
    },
  ],
  reason: [
    'In a cluster with a witness, dynamic quorum **never reduces the total number of votes below three**. A single surviving node therefore has quorum only if it holds the witness. While the disk is unavailable, the cluster stops if either node crashes.',
    'Without a witness, the cluster would have survived the loss of n1. **A failed witness is worse than no witness.**',
  ],
  task: {
    title: 'be ready for the crash',
    text: 'The disk has failed and cannot be repaired today. Prepare the cluster to survive the loss of n1.',
    hint: 'Would the cluster be safer with no witness at all?',
    before: ['cut storage of n1 n2', 'after 5s'],
    actions: [
      moveWeb('n2'),
      shutDown('n1'),
      action('witness', 'Try the disk again', 'online Q'),
      action(null, 'Turn dynamic quorum off', 'dynamic quorum off'),
      action('witness', 'Stop using a witness', 'quorum node majority'),
    ],
    after: [
      'kill n1',
      'after 3s',
      { text: 'Web runs on n2 after the crash', conditions: ['n2 runs App'] },
    ],
    finish: 'Now let n1 crash',
    solution: ['Stop using a witness'],
    explanation:
      'Without a witness, the cluster uses a single vote, which belongs to n2. Removing the witness is only a partial fix, because losing n2 would still stop the cluster. To survive the loss of either node, you need a working witness.',
  },
};

const shortAndLongCuts: Lesson = {
  title: 'How long is too long?',
  summary: 'The network fails twice, and recovers twice.',
  scenario: 'quorum/short-and-long-partition',
  sides: [['n1', 'n2'], ['n3']],
  witness: null,
  introduction: [
    'To detect failures, each node sends the others a short message, called a **heartbeat**, four times a second. A node is declared down after four missed heartbeats. (Real clusters wait 10 to 20 seconds.)',
    'Each of the three nodes has a vote, and Web runs on n3. The link to n3 is cut twice, first for 0.4 seconds and then for 2 seconds. The link is restored after each interruption.',
  ],
  question: 'Where does Web run in the end?',
  announced: { link: 'about to be cut twice' },
  steps: [
    'partition n1 n2 | n3',
    'after 400ms',
    'heal',
    'after 2s',
    'partition n1 n2 | n3',
    'after 2s',
    'heal',
    'after 2s',
  ],
  answers: [
    {
      text: 'On n3. It never moved.',
      conditions: ['n3 runs App', 'outage of Web 0ms'],
      isCorrect: false,
      reply:
        'Web survives the first interruption. During the second interruption, n3 loses quorum after a second and must stop Web.',
    },
    {
      text: 'On another node. Web failed over once and did not move back.',
      conditions: ['n2 runs App', 'event 1177 1 times', 'n3 Up'],
      isCorrect: true,
      reply:
        'Only the long interruption caused a failover. Web did not move back when the link was restored.',
    },
    {
      text: 'On n3 again. Web failed over and then moved back when the link was restored.',
      conditions: ['n3 runs App', 'outage of Web above 0ms'],
      isCorrect: false,
      reply:
        'Moving a role back is called **failback**. Failback interrupts the role a second time and is off by default.',
    },
  ],
  reason: [
    'An interruption has no effect if it lasts no longer than three heartbeat intervals (0.75 seconds). During a longer interruption, the two sides cannot coordinate, so each node relies on **its own clock**. After about a second, n3 stops Web. The other two nodes wait slightly longer before they start Web.',
    "This extra delay causes most of the downtime shown in Web's timeline. The delay ensures that Web never runs on two nodes at once.",
  ],
  task: {
    title: 'choose a heartbeat threshold',
    text: 'This network often drops out for 2 seconds. Choose a threshold that tolerates these interruptions but still detects a crash quickly.',
    hint: 'Each node sends four heartbeats per second. Choose a threshold that makes the cluster wait 3 to 4 seconds.',
    before: [],
    actions: [setThreshold(3), setThreshold(6), setThreshold(12), setThreshold(40)],
    after: [
      'partition n1 n2 | n3',
      'after 2s',
      'heal',
      'after 2s',
      { text: 'the dropout does not interrupt Web', conditions: ['outage of Web 0ms'] },
      'kill n3',
      'after 5s',
      {
        text: 'Web is online again within 5 s of the crash',
        conditions: ['n3 Down', 'Web Online'],
      },
    ],
    finish: 'Run the dropout and the crash',
    solution: ['Set the threshold to 12 missed heartbeats'],
    explanation:
      'The other nodes cannot distinguish a network interruption from a crash until the network recovers. A higher threshold therefore tolerates longer interruptions, but it also increases the downtime after a real crash. The threshold setting is called `SameSubnetThreshold`.',
  },
};

const FORCE_N1 = ['stop n1', 'after 1s', 'force n1'];

const forcedQuorum: Lesson = {
  title: 'Forced quorum',
  summary: 'An administrator overrules the vote.',
  scenario: 'quorum/forced-quorum',
  sides: [['n1'], ['n2', 'n3']],
  witness: null,
  introduction: [
    'If most nodes are destroyed, the rest cannot regain quorum. An administrator can then restart a node with **forced quorum**, which lets the node run without a majority.',
    'Node n1 is in one building, and n2 and n3 are in another. Web runs on n1. The link between the buildings is cut, and n1 stops Web. Believing that the other building has burnt down, the administrator forces quorum on n1. In fact, **n2 and n3 are still running**.',
  ],
  question: 'Where does Web run now?',
  announced: { link: 'about to be cut', n1: 'then forced' },
  steps: ['partition n1 | n2 n3', 'after 2500ms', ...FORCE_N1, 'after 2s'],
  answers: [
    {
      text: 'On n1 only. The forced node wins.',
      conditions: ['n1 runs App', 'n2 runs nothing', 'n3 runs nothing'],
      isCorrect: false,
      reply:
        'The node with forced quorum takes precedence only after the link is restored. Until the link is restored, n2 and n3 keep running because they have a majority.',
    },
    {
      text: 'Only on n2 or n3, because n1 cannot override the nodes that have a majority.',
      conditions: ['n1 runs nothing', 'n2 runs App'],
      isCorrect: false,
      reply: "n1 cannot detect the majority, so it follows the administrator's command.",
    },
    {
      text: 'On both sides at once.',
      conditions: ['n1 runs App', 'n2 runs App', 'split brain of Web'],
      isCorrect: true,
      reply:
        'Web now runs on two nodes, which is known as split brain. In the earlier lessons, the quorum rules prevented split brain.',
    },
  ],
  reason: [
    'n2 and n3 had quorum and correctly took over Web. Forcing quorum **bypasses the rule** that prevents the other side from running Web too.',
    'When the link is restored, the node with forced quorum takes precedence. Any cluster changes made on n2 and n3 are discarded. Because forcing quorum can cause split brain and data loss, a cluster never does it automatically. An administrator must first confirm that the other nodes are off.',
  ],
  task: {
    title: 'force quorum safely',
    text: 'The link is cut, and the users can reach only n1. Get Web running there. You can ask a colleague in the other building to switch nodes off and on. Make sure that all three nodes are running before you repair the link.',
    hint: 'Switch off n2 and n3 first. If you then start them normally, they have enough votes to form their own cluster.',
    before: ['partition n1 | n2 n3', 'after 2500ms'],
    actions: [
      action('n1', 'Force quorum on n1', ...FORCE_N1),
      action('n2', 'Switch n2 and n3 off', 'kill n2 n3'),
      action('n2', 'Start n2 and n3', 'start n2 n3'),
      action('n3', 'Start n2 and n3 with prevent quorum', 'prevent n2 n3'),
    ],
    after: [
      { text: 'Web runs on n1 while the link is cut', conditions: ['n1 runs App'] },
      'restore all',
      'after 3s',
      { text: 'Web never runs on two nodes at once', conditions: ['no split brain'] },
      { text: 'all three nodes end up in the cluster', conditions: ['n1 Up', 'n2 Up', 'n3 Up'] },
    ],
    finish: 'Now repair the link',
    solution: ['Switch n2 and n3 off', 'Force quorum on n1', 'Start n2 and n3 with prevent quorum'],
    explanation:
      'First make sure that the other nodes are off, and then force quorum. Finally, start the other nodes with the **prevent quorum** option, so that they cannot form a separate cluster. Use the same procedure on a real cluster.',
  },
};

const restart = (node: string) => [`stop ${node}`, 'after 2s', `start ${node}`, 'after 2s'];
const PATCH_N1 = ['pause n1 drain', 'after 2s', ...restart('n1')];

const patching: Lesson = {
  title: 'Patching a node',
  summary: 'An administrator drains a node, installs updates and restarts the node.',
  scenario: 'patching-a-node',
  sides: [['n1', 'n2', 'n3']],
  witness: null,
  introduction: [
    'To update a cluster, you patch one node at a time. First you **pause** the node, so that no role can move to it. **Pause: Drain Roles** pauses the node and also moves its roles to other nodes.',
    'Web runs on n1, and Mail runs on n3. You drain n1, which moves Web to n2. Then you install the updates and restart n1.',
  ],
  question: 'What happens when n1 rejoins the cluster?',
  announced: { n1: 'about to be patched' },
  steps: PATCH_N1,
  answers: [
    {
      text: 'Web moves back to n1 automatically.',
      conditions: ['n1 runs App'],
      isCorrect: false,
      reply: 'A drained node remains paused after a restart. You decide when the roles move back.',
    },
    {
      text: 'Web stays on n2, and n1 is still paused.',
      conditions: ['n2 runs App', 'n1 Paused'],
      isCorrect: true,
      reply: 'n1 is a member again, but it accepts no roles until you resume it.',
    },
    {
      text: 'Web stays on n2, but n1 can accept roles again.',
      conditions: ['n2 runs App', 'n1 Up'],
      isCorrect: false,
      reply: 'The paused state is stored in the cluster database, so it survives a restart.',
    },
  ],
  reason: [
    'A node **stays paused until you resume it**, even if you restart the node several times to install updates. A paused node still votes, but no role can fail over to it.',
    '**Resume: Fail Roles Back** returns the drained roles to the node, which briefly interrupts them again. **Resume: Do Not Fail Roles Back** leaves them where they are.',
  ],
  task: {
    title: 'move on to the next node',
    text: 'n1 is patched but still paused. Return Web to n1, and prepare n3 for its restart.',
    hint: 'Web cannot move to a paused node. To move Mail off n3, drain the roles when you pause n3.',
    before: PATCH_N1,
    actions: [
      moveWeb('n1'),
      action('n1', 'Resume n1: Do Not Fail Roles Back', 'resume n1'),
      action('n1', 'Resume n1: Fail Roles Back', 'resume n1 failback'),
      action('n3', 'Pause n3: Do Not Drain Roles', 'pause n3'),
      action('n3', 'Pause n3: Drain Roles', 'pause n3 drain'),
    ],
    after: [
      { text: 'Web is back on n1', conditions: ['n1 Up', 'n1 runs App'] },
      {
        text: 'Mail moves off n3 before the node restarts',
        conditions: ['n3 runs nothing', 'Mail Online'],
      },
      ...restart('n3'),
      { text: 'n3 rejoins as a paused node', conditions: ['n3 Paused'] },
    ],
    finish: 'Now restart n3',
    solution: ['Resume n1: Fail Roles Back', 'Pause n3: Drain Roles'],
    explanation:
      'Drain, patch, restart and resume each node in turn. In PowerShell, use `Suspend-ClusterNode -Drain` and `Resume-ClusterNode -Failback Immediate`.',
  },
};

const FAIL_APP = ['fail App', 'after 2s'];

const staysFailed: Lesson = {
  title: 'Why a role stays failed',
  summary: 'Both nodes are healthy, but an application keeps crashing.',
  scenario: 'role-stays-failed',
  sides: [['n1', 'n2']],
  witness: null,
  introduction: [
    'A role consists of **resources**, such as an application or an IP address. The cluster restarts a failed resource on the same node up to `RestartThreshold` times within `RestartPeriod`. If the resource fails again, the cluster moves the role to another node. A role can fail over up to `FailoverThreshold` times within `FailoverPeriod`.',
    'Web runs on n1. The policy for Web allows **one restart** every 10 seconds and **one failover** every 6 hours. The application in the Web role crashes every two seconds.',
  ],
  question: 'Which crash leaves Web in the Failed state?',
  announced: { n1: 'Web is about to fail' },
  steps: [...FAIL_APP, ...FAIL_APP, ...FAIL_APP, ...FAIL_APP],
  answers: [
    {
      text: 'The second. Web has reached its restart limit.',
      conditions: ['Web Failed', 'event 1069 2 times'],
      isCorrect: false,
      reply: 'Web has not reached its failover limit, so it moves to n2 after the second crash.',
    },
    {
      text: 'The third. Web has reached both its restart limit and its failover limit.',
      conditions: ['Web Failed', 'event 1069 3 times'],
      isCorrect: false,
      reply: 'The restart count is reset when the role moves, so Web is restarted on n2.',
    },
    {
      text: 'The fourth. Web is restarted once on each node.',
      conditions: ['Web Failed on n2', 'event 1069 4 times', 'event 1254'],
      isCorrect: true,
      reply:
        'Web restarts on n1 after the first crash, moves to n2 after the second, and restarts on n2 after the third. After the fourth crash, Web would have to fail over again, but its policy allows only one failover.',
    },
  ],
  reason: [
    'The restart and failover thresholds keep a broken application from moving between nodes forever. When both thresholds have been reached, the cluster **leaves the role in the Failed state** and logs event 1254, even if another node is healthy. Using Simulate Failure repeatedly can also leave a role in the Failed state.',
    'The cluster tries to start the role again after `RetryPeriodOnFailure`, which is one minute here. To recover sooner, fix the cause and choose **Start Role**.',
  ],
  task: {
    title: 'make Web recover automatically',
    text: 'An 8-second database outage will crash Web and prevent it from starting on either node. Change the policy so that Web recovers soon after the outage ends.',
    hint: 'Allowing a few more restarts will not help, because every attempt would fail within seconds. Which setting applies after the last attempt fails?',
    before: [],
    actions: [
      action(null, 'Set RestartThreshold to 2', 'set RestartThreshold 2 of App'),
      action(null, 'Set FailoverThreshold to 3', 'set FailoverThreshold 3 of Web'),
      action(null, 'Set FailoverPeriod to 1 hour', 'set FailoverPeriod 1 of Web'),
      action(
        null,
        'Set RetryPeriodOnFailure to 10 seconds',
        'set RetryPeriodOnFailure 10000 of App',
      ),
    ],
    after: [
      'fail App permanently',
      'after 8s',
      'App works',
      'after 8s',
      {
        text: 'Web comes online no more than 8 s after the database recovers',
        conditions: ['Web Online'],
      },
    ],
    finish: 'Now start the outage',
    solution: ['Set RetryPeriodOnFailure to 10 seconds'],
    explanation:
      'Restarts and failovers cannot fix a problem that affects every node. A shorter `RetryPeriodOnFailure` brings the role back sooner once the problem is resolved.',
  },
};

export const LESSONS: readonly Lesson[] = [
  withoutWitness,
  withDisk,
  withShare,
  splitInHalf,
  oneAfterAnother,
  witnessLost,
  shortAndLongCuts,
  forcedQuorum,
  patching,
  staysFailed,
];
