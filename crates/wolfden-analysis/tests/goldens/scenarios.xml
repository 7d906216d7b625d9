<?xml version="1.0" encoding="UTF-8"?>
<testsuites name="cluster scenario run" tests="3" failures="1" errors="1" skipped="0" time="3.750">
  <testsuite name="scenarios" tests="3" failures="1" errors="1" skipped="0" time="3.750">
    <testcase name="stories/small" classname="scenarios" file="stories/small.scenario" time="1.250">
      <failure message="line 10: expect App Failed: App is Online on n2">line 10: expect App Failed: App is Online on n2
line 11: the log differs from the expected log; if that is intended, or comes from an upgrade, record it with `cluster scenario run --update`
  +0.000    &gt; kill n1
- +0.000    something else
+ +1.020    RGP    1135  Cluster node &apos;n1&apos; was removed from the active failover cluster membership.
+                         no heartbeat for 1000 ms (SameSubnetDelay 250 ms x SameSubnetThreshold 4)
+                         its groups move after the fence delay, when they are certain to have stopped
+ +1.031    QUORUM    -  node &apos;n1&apos; has no vote now; total votes: 2, needed: 2.
+ +1.221    RGP       -  Node &apos;n1&apos; is fenced; its groups may move.
+ +1.221    RCM       -  move of group &apos;Cluster Group&apos; from n1(1) to n2(2) of type MoveType::NodeDown succeeded, failoverCount=0.
+                         n2 was chosen because it and n3 had 0 roles each, and the lower node ID breaks the tie
+ +1.221    RCM       -  move of group &apos;Available Storage&apos; from n1(1) to n3(3) of type MoveType::NodeDown succeeded, failoverCount=0.
+                         n3 was chosen because it and n2 had 0 roles each, but n2 also had Cluster Group
+ +1.221    RCM       -  TransitionToState(App) Online--&gt;Offline.
+ +1.221    RCM       -  move of group &apos;&lt;Web&gt; &amp; Co&apos; from n1(1) to n2(2) of type MoveType::NodeDown succeeded, failoverCount=0.
+                         n2 was chosen because it and n3 had 0 roles each, and the lower node ID breaks the tie
+ +1.221    RCM       -  TransitionToState(App) Offline--&gt;OnlineCallIssued.
+ +1.232    RCM       -  TransitionToState(App) OnlineCallIssued--&gt;Online.
+ +1.232    QUORUM    -  node &apos;n2&apos; has no vote now; total votes: 1, needed: 1.
+ +1.232    &gt; move &quot;&lt;Web&gt; &amp; Co&quot; to n1 from n2
+ +1.235    &lt; refused with 5005: Node &apos;n1&apos; is not up.
</failure>
      <system-out>+0.000    &gt; kill n1
+1.020    RGP    1135  Cluster node &apos;n1&apos; was removed from the active failover cluster membership.
                        no heartbeat for 1000 ms (SameSubnetDelay 250 ms x SameSubnetThreshold 4)
                        its groups move after the fence delay, when they are certain to have stopped
+1.031    QUORUM    -  node &apos;n1&apos; has no vote now; total votes: 2, needed: 2.
+1.221    RGP       -  Node &apos;n1&apos; is fenced; its groups may move.
+1.221    RCM       -  move of group &apos;Cluster Group&apos; from n1(1) to n2(2) of type MoveType::NodeDown succeeded, failoverCount=0.
                        n2 was chosen because it and n3 had 0 roles each, and the lower node ID breaks the tie
+1.221    RCM       -  move of group &apos;Available Storage&apos; from n1(1) to n3(3) of type MoveType::NodeDown succeeded, failoverCount=0.
                        n3 was chosen because it and n2 had 0 roles each, but n2 also had Cluster Group
+1.221    RCM       -  TransitionToState(App) Online--&gt;Offline.
+1.221    RCM       -  move of group &apos;&lt;Web&gt; &amp; Co&apos; from n1(1) to n2(2) of type MoveType::NodeDown succeeded, failoverCount=0.
                        n2 was chosen because it and n3 had 0 roles each, and the lower node ID breaks the tie
+1.221    RCM       -  TransitionToState(App) Offline--&gt;OnlineCallIssued.
+1.232    RCM       -  TransitionToState(App) OnlineCallIssued--&gt;Online.
+1.232    QUORUM    -  node &apos;n2&apos; has no vote now; total votes: 1, needed: 1.
+1.232    &gt; move &quot;&lt;Web&gt; &amp; Co&quot; to n1 from n2
+1.235    &lt; refused with 5005: Node &apos;n1&apos; is not up.</system-out>
    </testcase>
    <testcase name="good" classname="scenarios" file="good.scenario" time="1.250">
    </testcase>
    <testcase name="b�d" classname="scenarios" file="b�d.scenario" time="1.250">
      <error message="line 2, column 1: &apos;jump&apos; is neither a keyword nor a resource; common keywords are kill, cut, drain, move and fail">line 2, column 1: &apos;jump&apos; is neither a keyword nor a resource; common keywords are kill, cut, drain, move and fail</error>
    </testcase>
  </testsuite>
</testsuites>
