#!/bin/sh
# UNTESTED: this recipe has not been run against AWS. Read it, and try it in a non-production account first.
#
# Starts and stops an AWS Fault Injection Service experiment. See docs/drill/scripts.md.
#
#     aws-fis.sh cut TEMPLATE_ID      returns when the experiment is running
#     aws-fis.sh heal TEMPLATE_ID     stops the template's experiments that this recipe started; succeeds if there are none
#
# Create the template once, from a copy of aws-fis-template.json with your role, subnet and alarm:
#
#     aws fis create-experiment-template --cli-input-json file://aws-fis-template.json
#
# The template cuts off EVERYTHING in the subnet from the other zones. The fault ends after the template's duration, even
# if `heal` is never run.
set -eu
usage="usage: $0 cut|heal TEMPLATE_ID"
action="${1:?$usage}" template="${2:?$usage}"
export AWS_PAGER=

# Prints the ids of this recipe's experiments whose state.status is in the JMESPath list $1.
experiments() {
  aws fis list-experiments --experiment-template-id "$template" --output text \
    --query "experiments[?tags.startedBy == 'triptych-drill' && contains($1, state.status)].id"
}

case "$action" in
  cut)
    id="$(aws fis start-experiment --experiment-template-id "$template" --tags startedBy=triptych-drill \
      --query experiment.id --output text)"
    while :; do
      status="$(aws fis get-experiment --id "$id" --query experiment.state.status --output text)"
      case "$status" in
        running) break ;;
        pending | initiating) sleep 2 ;;
        *) echo "experiment $id is $status" >&2; exit 1 ;;
      esac
    done
    ;;
  heal)
    ids="$(experiments "['pending', 'initiating', 'running']")"
    for id in $ids; do aws fis stop-experiment --id "$id" >/dev/null; done
    while :; do
      ids="$(experiments "['pending', 'initiating', 'running', 'stopping']")"
      [ -n "$ids" ] || break
      sleep 2
    done
    ;;
  *) echo "$usage" >&2; exit 2 ;;
esac
