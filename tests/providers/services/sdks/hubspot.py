from hubspot import HubSpot
from hubspot.crm.associations.v4 import AssociationSpec
from hubspot.crm.contacts.exceptions import ApiException

crm = HubSpot(access_token="token").crm


def email(run):
    return f"Buyer-{run}@example.com"


def create_contact(run):
    try:
        return crm.contacts.basic_api.create({"properties": {"email": email(run)}})
    except ApiException as error:
        if error.status != 409:
            raise
        return crm.contacts.basic_api.get_by_id(email(run), id_property="email")


def upsert_contact(run):
    inputs = [{"idProperty": "email", "id": email(run), "properties": {"city": "Rome"}}]
    [contact] = crm.contacts.batch_api.upsert({"inputs": inputs}).results
    read = crm.contacts.batch_api.read({"inputs": [{"id": contact.id}, {"id": "1"}], "properties": ["city"]})
    assert [one.properties["city"] for one in read.results] == ["Rome"]


def create_deal(run):
    return crm.deals.basic_api.create({"properties": {"dealname": f"Order {run}"}})


def search_then_create_deal(run):
    filters = [{"propertyName": "dealname", "operator": "EQ", "value": f"Order {run}"}]
    found = crm.deals.search_api.do_search({"filterGroups": [{"filters": filters}], "limit": 1})
    return found.results[0] if found.total else create_deal(run)


def link_deal_and_contact(run):
    deal, contact = search_then_create_deal(run), create_contact(run)
    crm.associations.v4.basic_api.create_default("deals", deal.id, "contacts", contact.id)
    label = AssociationSpec(association_category="HUBSPOT_DEFINED", association_type_id=3)
    crm.associations.v4.basic_api.create("deals", deal.id, "contacts", contact.id, [label])
