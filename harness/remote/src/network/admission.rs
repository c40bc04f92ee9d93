//! Refuses sites at which a run would harm itself or another run.

use std::net::Ipv4Addr;

use tribunal_cluster::ClusterError;
use tribunal_netfault::common_abilities;
use tribunal_netfault::protocol::Abilities;

use super::line::Line;
use super::members::{Member, own_addresses, scope};
use super::question::{Question, Survey};
use super::{lost, refusal};

/// Maximum number of addresses of one site. Each needs a rule for each cut.
const ADDRESSES_MAX: usize = 64;

/// Checks that each site is a machine of its own, and locks it for the run.
pub(super) async fn admit(
    sites: &[(String, Ipv4Addr)],
    lines: &[Line],
    run: &str,
) -> Result<Vec<Survey>, ClusterError> {
    let asked: Vec<_> = lines.iter().map(|it| it.ask(Question::Survey)).collect();
    let mut surveys = Vec::new();
    for ((name, _), answer) in sites.iter().zip(asked) {
        surveys.push(answer.await.map_err(|why| lost(name, &why))?);
    }
    check(sites, &surveys, &Survey::here().map_err(|why| lost("this machine", &why))?)?;
    let asked: Vec<_> = lines.iter().map(|it| it.ask::<()>(Question::Lock(run.into()))).collect();
    for ((name, _), answer) in sites.iter().zip(asked) {
        let remedy = "runs cannot share a machine, so wait or use others";
        answer.await.map_err(|why| refusal(format!("{name}: {why}"), remedy))?;
    }
    Ok(surveys)
}

fn check(
    sites: &[(String, Ipv4Addr)],
    surveys: &[Survey],
    own: &Survey,
) -> Result<(), ClusterError> {
    for (slot, ((name, address), survey)) in sites.iter().zip(surveys).enumerate() {
        if survey.is_same_place(own) {
            let what = format!("{name} is the machine on which Tribunal runs");
            return Err(refusal(what, "run Tribunal on a machine that is no node"));
        }
        for ((other, its_address), its_survey) in sites.iter().zip(surveys).take(slot) {
            if survey.is_same_place(its_survey) {
                let what = format!("{other} and {name} are one machine");
                return Err(refusal(what, "give each node its own"));
            }
            if address == its_address {
                let what = format!("{other} and {name} both have the address {address}");
                return Err(refusal(what, "name the addresses at which they reach each other"));
            }
        }
        if !survey.addresses.contains(&(*address).into()) {
            let usable = survey.addresses.iter().filter(|it| it.is_ipv4()).take(ADDRESSES_MAX);
            let usable: Vec<_> = usable.map(ToString::to_string).collect();
            let what = format!("{address} is no address of {name}, or is translated or loopback");
            return Err(refusal(what, &format!("name one of its own: [{}]", usable.join(", "))));
        }
        if let Some(from) = survey.control.filter(|it| !survey.addresses.contains(it))
            && let Some(jump) = surveys.iter().position(|it| it.addresses.contains(&from))
        {
            let what = format!("the connection to {name} comes from {} ({from})", sites[jump].0);
            return Err(refusal(what, "use a controller and a jump host that are no nodes"));
        }
    }
    Ok(())
}

/// Prepares the agents for link faults, and returns the abilities that all have.
pub(super) async fn prepare(members: &[Member], lines: &[Line]) -> Result<Abilities, ClusterError> {
    if let Some(it) = members.iter().find(|it| own_addresses(members, it).len() > ADDRESSES_MAX) {
        let what = format!("{} has more than {ADDRESSES_MAX} addresses to cut", it.name);
        return Err(refusal(what, "use another machine"));
    }
    let ask = |(slot, line): (_, &Line)| line.ask(Question::Prepare(scope(members, slot)));
    let (asked, mut all): (Vec<_>, _) =
        (lines.iter().enumerate().map(ask).collect::<Vec<_>>(), Vec::new());
    for (Member { name, .. }, answer) in members.iter().zip(asked) {
        let mut abilities: Abilities = answer.await.map_err(|why| lost(name, &why))?;
        if let Some(why) = abilities.no_cuts {
            let remedy = "give the agent root and Linux 5.12 with nftables, or use no link faults";
            return Err(refusal(format!("{name} cannot cut links: {why}"), remedy));
        }
        for why in [&mut abilities.no_packets, &mut abilities.no_breaks].into_iter().flatten() {
            *why = format!("{name}: {why}");
        }
        all.push(abilities);
    }
    Ok(common_abilities(all.iter()))
}
